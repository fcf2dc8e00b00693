/** Schemas of what stands in queries and headers, where everything is text. */
import { z } from 'zod';
import { parseDuration } from '../../base/quantities.ts';

/** The group that every node has. */
export const MAIN = 'main';

/** The longest a request may wait for anything. */
export const WAIT_MS_MAX = 60_000;
/** The most items of a list. */
const LIMIT_MAX = 1000;
const TIMEOUT_DEFAULT_MS = 5000;

/** `30s`, `500ms`, or seconds as a bare number; becomes milliseconds. */
const DURATION = z
  .string()
  .refine((text) => parseDuration(text) !== undefined, 'send a duration such as 30s, 500ms or 2.5')
  .transform((text) => parseDuration(text) ?? z.NEVER)
  .refine(
    (wait) => wait <= WAIT_MS_MAX,
    `it is too long; send at most ${WAIT_MS_MAX / 1000} seconds`,
  );

const DIGITS = /^\d{1,16}$/;
/** What is no number is told so; a number out of range gets the reason of zod. */
const WHOLE = z.int({
  error: ({ code }) =>
    code === 'invalid_type' ? 'send a whole number from 0 up, such as 100' : undefined,
});

/** A whole number as text. An empty one is none, where `Number` would say 0. */
function fromText<Schema extends z.ZodType>(schema: Schema): z.ZodPreprocess<Schema> {
  return z.preprocess(
    (text) => (typeof text === 'string' && DIGITS.test(text) ? Number(text) : text),
    schema,
  );
}

export const INDEX = fromText(WHOLE.min(0));
export const COUNT = fromText(WHOLE.min(1));
export const LIMIT = fromText(WHOLE.min(1).max(LIMIT_MAX));
const FLAG = z
  .enum(['true', 'false'])
  .default('false')
  .transform((flag) => flag === 'true');
/** On unless it is switched off. */
const UNLESS_OFF = z
  .enum(['true', 'false'])
  .default('true')
  .transform((flag) => flag === 'true');
export const WAIT = DURATION.default(0).describe(
  'The longest time to wait for new entries, such as 30s.',
);
const TIMEOUT = DURATION.default(TIMEOUT_DEFAULT_MS).describe(
  'The longest time to wait for the answer; 5s by default.',
);

/** Query options of reads. */
export const READ = {
  consistency: z.enum(['linearizable', 'local']).optional(),
  min_index: INDEX.optional().describe(
    'Wait until the node has applied this entry, so that you read your own writes.',
  ),
  timeout: TIMEOUT,
};

/** Query options of writes. */
export const WRITE = {
  dry_run: FLAG.describe('Decide without writing anything.'),
  forward: UNLESS_OFF.describe(
    'Forward the command to the leader; false: answer with the id of the leader instead.',
  ),
  timeout: TIMEOUT,
};

/** Shells take the quotes off. */
const IF_MATCH = z
  .string()
  .regex(/^(?:(?:W\/)?"\d{1,16}"|\d{1,16})$/, 'send an ETag of this service, such as "42"')
  .transform((tag) => Number.parseInt(tag.replace(/^\D+/, ''), 10));

const VISIBLE = /^[\x21-\x7e]{1,128}$/;
const TRACEPARENT = /^[0-9a-f]{2}-[0-9a-f]{32}-[0-9a-f]{16}-[0-9a-f]{2}$/;

/** Headers of writes. Others are none of our business. */
export const WRITE_HEADERS = z.object({
  'idempotency-key': z
    .string()
    .regex(VISIBLE, 'send 1 to 128 visible ASCII characters, without spaces')
    .optional()
    .describe('A retry with the same key gets the outcome of the first attempt. A UUIDv7 is best.'),
  'if-match': IF_MATCH.optional().describe('Write only if nothing changed since this ETag.'),
  'if-none-match': z.literal('*').optional().describe('Write only if it does not exist.'),
  // A malformed traceparent is to be ignored (W3C Trace Context §4.3).
  traceparent: z.string().regex(TRACEPARENT).optional().catch(undefined),
});

const CURSOR_PARTS_MAX = 16;
const TUPLE = z.array(z.union([z.string(), z.number()])).max(CURSOR_PARTS_MAX);

/** An opaque place in a list: the tuple of the last row given. */
export const CURSOR = z
  .string()
  .max(4096)
  .transform((text, context) => {
    const tuple = TUPLE.safeParse(parsedOrUndefined(Buffer.from(text, 'base64url').toString()));
    if (tuple.success) return tuple.data;
    context.addIssue({
      code: 'custom',
      message: 'not a cursor of this service; pass on the cursor of the previous page unchanged',
    });
    return z.NEVER;
  });

export function cursorOf(tuple: readonly (string | number)[] | undefined): string | null {
  return tuple === undefined ? null : Buffer.from(JSON.stringify(tuple)).toString('base64url');
}

function parsedOrUndefined(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
