/** Schemas for query parameters and headers, whose values are all strings. */
import { z } from 'zod';
import { parseDuration } from '../../base/quantities.ts';

/** The name of the group that every node hosts. */
export const MAIN = 'main';
export const GROUP_NAME = z
  .string()
  .min(1)
  .max(255)
  .describe('The name of the group, such as `main` or `job/42`.');

/** The maximum wait or timeout that a request can specify. */
export const WAIT_MS_MAX = 60_000;
/** The maximum page size of a list. */
const LIMIT_MAX = 1000;
const TIMEOUT_DEFAULT_MS = 5000;

/** Parses `30s`, `500ms` or a bare number of seconds into milliseconds. */
const DURATION = z
  .string()
  .refine((text) => parseDuration(text) !== undefined, 'send a duration such as 30s, 500ms or 2.5')
  .transform((text) => parseDuration(text) ?? z.NEVER)
  .refine(
    (wait) => wait <= WAIT_MS_MAX,
    `it is too long; send at most ${WAIT_MS_MAX / 1000} seconds`,
  );

const DIGITS = /^\d{1,16}$/;
/** An integer with a custom message for non-integers. Range errors keep the default message. */
const WHOLE = z.int({
  error: ({ code }) =>
    code === 'invalid_type' ? 'send a whole number from 0 up, such as 100' : undefined,
});

/** Parses a string of digits as an integer. An empty string is rejected, although `Number` would return 0. */
function fromText<Schema extends z.ZodType>(schema: Schema): z.ZodPreprocess<Schema> {
  return z.preprocess(
    (text) => (typeof text === 'string' && DIGITS.test(text) ? Number(text) : text),
    schema,
  );
}

export const INDEX = fromText(WHOLE.min(0));
export const COUNT = fromText(WHOLE.min(1));
export const LIMIT = fromText(WHOLE.min(1).max(LIMIT_MAX)).describe('The most items to return.');
const FLAG = z
  .enum(['true', 'false'])
  .default('false')
  .transform((flag) => flag === 'true');
/** A boolean parameter that defaults to true. */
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

/** The query parameters common to all reads. */
export const READ = {
  consistency: z
    .enum(['linearizable', 'local'])
    .optional()
    .describe(
      '`linearizable`: includes every write answered before. `local`: what this node knows.',
    ),
  min_index: INDEX.optional().describe(
    'Wait until the node has applied this entry, so that you read your own writes.',
  ),
  timeout: TIMEOUT,
};

/** The query parameters common to all writes. */
export const WRITE = {
  dry_run: FLAG.describe('Decide without writing anything.'),
  forward: UNLESS_OFF.describe(
    'Forward the command to the leader; false: answer with the id of the leader instead.',
  ),
  timeout: TIMEOUT,
};

/** Parses the number of an ETag (`etag.ts`). The quotes are optional, because shells strip them. */
const IF_MATCH = z
  .string()
  .regex(
    /^(?:(?:W\/)?"\d{1,16}(?:-[0-9a-f]{16})?"|\d{1,16}(?:-[0-9a-f]{16})?)$/,
    'send an ETag of this service, such as "42"',
  )
  .transform((tag) => Number.parseInt(tag.replace(/^\D+/, ''), 10));

const VISIBLE = /^[\x21-\x7e]{1,128}$/;
const TRACEPARENT = /^[0-9a-f]{2}-[0-9a-f]{32}-[0-9a-f]{16}-[0-9a-f]{2}$/;

/** The headers that writes read. Other headers are ignored. */
export const WRITE_HEADERS = z.object({
  'idempotency-key': z
    .string()
    .regex(VISIBLE, 'send 1 to 128 visible ASCII characters, without spaces')
    .optional()
    .describe('A retry with the same key gets the outcome of the first attempt. A UUIDv7 is best.'),
  'if-match': IF_MATCH.optional().describe('Write only if nothing changed since this ETag.'),
  'if-none-match': z.literal('*').optional().describe('Write only if it does not exist.'),
  // A malformed traceparent must be ignored (W3C Trace Context §4.3).
  traceparent: z
    .string()
    .regex(TRACEPARENT)
    .optional()
    .catch(undefined)
    .describe('The W3C trace context; it is kept with the entry.'),
});

const CURSOR_PARTS_MAX = 16;
const TUPLE = z.array(z.union([z.string(), z.number()])).max(CURSOR_PARTS_MAX);

/** An opaque list cursor, which encodes the index tuple of the last row returned. */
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
