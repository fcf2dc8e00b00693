/** Schemas of the fields that many tables, commands, facts and responses have. */
import { z } from 'zod';

/** The name of a node, owner, job or lock. It is safe to use in a URL path segment and in an index key. */
export const IDENTIFIER = z.string().regex(/^[A-Za-z0-9._:-]{1,128}$/);
/** A log index. 0 is the position before the first entry. */
export const INDEX = z.int().min(0);
/** Milliseconds since 1970. */
export const TIME = z.number();
export const COUNT = z.int().min(0);
/** A token is below 2^53, so every JSON parser reads it exactly. */
export const TOKEN = COUNT.describe(
  'The fencing token of the grant. A later grant always has a higher one.',
);
/** A JSON object with user-defined fields. */
export const OBJECT = z.record(z.string(), z.unknown());

export const NODE_ID = IDENTIFIER.describe('The id of the node.');
export const CHANGED_INDEX = INDEX.describe(
  'The entry of the last change, with the epoch as in a token; also the number in the ETag.',
);

/** Returns the schema of a time, with a description. Example: `timeWhen('the lease ends')`. */
export function timeWhen(event: string): z.ZodNumber {
  return TIME.describe(`When ${event}, in milliseconds since 1970.`);
}
