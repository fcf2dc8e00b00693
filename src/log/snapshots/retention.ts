/**
 * Retention policies, which determine how much of the log is kept on disk. The default is `all`, so that the whole log
 * can be audited. Retention does not affect the node's memory usage, which depends on snapshots.
 *
 * Every policy keeps the entries after the newest snapshot, and the entries that may be needed to respond to retries.
 */
import { findFirst } from '../../base/binary-search.ts';
import { timestampOf } from '../format/frame.ts';
import type { GroupId } from '../format/group.ts';
import type { Milliseconds } from '../../base/time.ts';

export type Retention =
  | { readonly kind: 'all' }
  | { readonly kind: 'entries'; readonly entries: number }
  | { readonly kind: 'bytes'; readonly bytes: number }
  | { readonly kind: 'duration'; readonly milliseconds: Milliseconds };

/** The methods of a log that retention uses. */
export interface RetainedLog {
  bounds(group: GroupId): { readonly first: number; readonly last: number };
  frame(group: GroupId, index: number): Promise<Buffer | undefined>;
  /** Returns the approximate size on disk of the entries from `index` on, in bytes. It may include outcome pages. */
  bytesFrom(group: GroupId, index: number): Promise<number>;
}

export interface RetentionRequest {
  readonly log: RetainedLog;
  readonly group: GroupId;
  readonly retention: Retention;
  readonly now: Milliseconds;
  /** The index of the newest snapshot, or 0 if there is none. */
  readonly snapshotIndex: number;
  /** Indices that other components still need. */
  readonly held?: readonly number[];
}

/** Returns the oldest index to keep. All entries below it may be trimmed. */
export async function retainedFrom(request: RetentionRequest): Promise<number> {
  const { log, group, snapshotIndex, held = [] } = request;
  const wanted = await wantedFrom(request, request.retention);
  return Math.max(log.bounds(group).first, Math.min(wanted, snapshotIndex + 1, ...held));
}

type Rule<Kind extends Retention['kind']> = (
  request: RetentionRequest,
  policy: Extract<Retention, { readonly kind: Kind }>,
) => number | Promise<number>;

const RULES: { readonly [Kind in Retention['kind']]: Rule<Kind> } = {
  all: ({ log, group }) => log.bounds(group).first,
  entries: ({ log, group }, policy) => log.bounds(group).last - policy.entries + 1,
  bytes: (request, policy) =>
    oldest(request, async (index) => {
      return (await request.log.bytesFrom(request.group, index)) <= policy.bytes;
    }),
  duration: (request, policy) =>
    oldest(request, async (index) => {
      return (await timestampAt(request, index)) >= request.now - policy.milliseconds;
    }),
};

/** Returns the oldest index that the policy alone would keep. */
function wantedFrom<Kind extends Retention['kind']>(
  request: RetentionRequest,
  policy: Extract<Retention, { readonly kind: Kind }>,
): number | Promise<number> {
  const rule: Rule<Kind> = RULES[policy.kind];
  return rule(request, policy);
}

/**
 * Returns the oldest index for which `kept` is true, or `last + 1` if there is none. Uses binary search, so `kept` must
 * be monotonic.
 */
function oldest(
  { log, group }: RetentionRequest,
  kept: (index: number) => Promise<boolean>,
): Promise<number> {
  const { first, last } = log.bounds(group);
  return findFirst(first, last, kept);
}

/** Returns the timestamp of an entry, or 0 if the entry is no longer in the log. */
async function timestampAt({ log, group }: RetentionRequest, index: number): Promise<Milliseconds> {
  const frame = await log.frame(group, index);
  return frame === undefined ? 0 : timestampOf(frame);
}
