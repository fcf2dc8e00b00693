/**
 * The ETag of a row, and conditional reads.
 *
 * `changed_index` fences writes, so it moves only when a command changes the row itself. A body can also show other
 * rows, such as the waiters of a lock, and deadlines that move with the term. The tag therefore has three forms:
 *
 * ```
 *  "42"                    the only body with this changed_index that gets this form      304 if equal
 *  "42-9f86d081884c7d65"   any other body, with its hash                                  304 if equal
 *  W/"42"                  the same, while a node of an earlier release may get the tag   never 304
 * ```
 *
 * `If-Match` takes each form, and compares only the number.
 */
import { createHash } from 'node:crypto';
import { rulesInForce } from '../../projections/state-machine/rules.ts';
import type { Group } from '../../protocols/group/group.ts';
import { type EndpointRequest, ok, type Reply } from './endpoint.ts';
import { MAIN } from './fields.ts';

/** From this rules version on, every node accepts a tag with a hash in `If-Match`. */
const HASHED_TAGS_SINCE = 4;
const HASH_LENGTH = 16;
/** These fields change without an entry, so they are not part of a tag. */
const NOT_FROM_LOG = { expires_in: undefined, retry_after_seconds: undefined, progress: undefined };

export interface RowView {
  readonly changed_index: number;
}

export interface RowRead {
  readonly group: Group;
  readonly incoming: EndpointRequest;
}

/**
 * Returns a view with its ETag, or 304 if the caller has it.
 * @param isPlain must hold for at most one of the views that share a `changed_index`
 */
export function conditionalReply(view: RowView, read: RowRead, isPlain: boolean): Reply {
  const etag = isPlain && readsMain(read) ? `"${view.changed_index}"` : hashedTag(view, read);
  return isKnown(etag, view, read)
    ? { kind: 'content', status: 304, headers: { etag }, body: '' }
    : ok(view, { etag });
}

/** Another group may be destroyed and made again, and then repeats its indexes. */
function readsMain({ incoming }: RowRead): boolean {
  const { group = MAIN } = incoming.query as { readonly group?: string };
  return group === MAIN;
}

function hashedTag(view: RowView, { group }: RowRead): string {
  if (rulesInForce(group.machine.tables) < HASHED_TAGS_SINCE) return `W/"${view.changed_index}"`;
  const hash = createHash('sha256').update(JSON.stringify({ ...view, ...NOT_FROM_LOG }));
  return `"${view.changed_index}-${hash.digest('hex').slice(0, HASH_LENGTH)}"`;
}

/** A caller polls for progress, so a view that has some is always sent. */
function isKnown(etag: string, view: RowView, { incoming }: RowRead): boolean {
  return incoming.headers['if-none-match'] === etag && etag[0] === '"' && !('progress' in view);
}
