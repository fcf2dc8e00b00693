/** The findings of zod in plain words, each with what to send instead. A text that a schema gives itself comes first. */
import type { z } from 'zod';

type Issue = z.core.$ZodRawIssue;
type Of<Code extends Issue['code']> = Extract<Issue, { readonly code: Code }>;

const TYPES: Readonly<Record<string, string>> = {
  string: 'a string',
  number: 'a number',
  int: 'a whole number',
  boolean: 'true or false',
  array: 'a list',
  object: 'an object',
  record: 'an object',
};

const UNITS: Readonly<Record<string, string>> = { string: ' character', array: ' item' };

const FORMS: ReadonlyMap<string | undefined, string> = new Map([
  [String(/^[A-Za-z0-9._:-]{1,128}$/), '1 to 128 letters, digits or . _ : -'],
  [String(/^[A-Za-z0-9._-]{1,64}$/), '1 to 64 letters, digits or . _ -'],
  [String(/^[\x21-\x7e]{1,128}$/), '1 to 128 visible ASCII characters, without spaces'],
  [String(/^[\x20-\x7e]{1,128}$/), '1 to 128 ASCII characters'],
  [String(/^(job|gate)\/[A-Za-z0-9._:-]{1,128}$/), 'a name like job/7 or gate/east'],
  [String(/^[^\ud800-\udfff]*$/u), 'text that is not cut in the middle of a character'],
]);

const TEXTS: {
  readonly [Code in NonNullable<Issue['code']>]?: (issue: Of<Code>) => string | undefined;
} = {
  invalid_type: ({ input, expected }) =>
    `${input === undefined ? 'it is missing' : 'it has the wrong type'}; send ${TYPES[expected] ?? expected}`,
  too_big: ({ origin, maximum, inclusive }) =>
    `it is too ${origin in UNITS ? 'long' : 'large'}; send ${inclusive === false ? 'less than' : 'at most'} ${amount(maximum, origin)}`,
  too_small: ({ origin, minimum, inclusive }) =>
    `it is too ${origin in UNITS ? 'short' : 'small'}; send ${inclusive === false ? 'more than' : 'at least'} ${amount(minimum, origin)}`,
  invalid_value: ({ input, values }) =>
    `${input === undefined ? 'it is missing' : 'it is not a known value'}; send one of ${values.map(String).join(', ')}`,
  invalid_format: ({ pattern }) =>
    FORMS.has(pattern) ? `it has the wrong form; send ${FORMS.get(pattern)}` : undefined,
  invalid_union: () => 'it has none of the allowed forms; GET /docs lists them',
};

/** @returns undefined where the text of zod stays */
export function issueText(issue: Issue): string | undefined {
  return TEXTS[issue.code]?.(issue as never);
}

function amount(count: number | bigint, origin: string): string {
  const unit = UNITS[origin];
  if (unit === undefined) return String(count);
  return `${count}${unit}${count === 1 ? '' : 's'}`;
}
