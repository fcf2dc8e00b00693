/**
 * Handles a client that resumes with a cursor ahead of this node, for example after reading from another node. The
 * cursor is still valid, so the request waits until this node has caught up.
 *
 * ```
 *  cursor ≤ applied   ─▶ proceed
 *  cursor ≤ committed ─▶ wait, then proceed
 *  cursor > committed ─▶ the cursor is from another history, and the stream reports the divergence
 * ```
 *
 * The cursor may also name a history that this node has not applied yet.
 */
import type { Clock, Milliseconds } from '../../../base/time.ts';
import type { Group } from '../../../protocols/group/group.ts';
import type { Cursor } from '../../../protocols/group/lineage.ts';
import type { AppliedIndexWaiter } from '../../state/applied-index.ts';
import { withTimeout } from '../../../base/deadline.ts';
import { problem, type Problem } from '../../wire/problem.ts';

/**
 * The timeout for each of the two steps, getting the read index and applying it. After it, the client must reconnect.
 */
const WAIT_MS_MAX: Milliseconds = 5_000;

interface CursorContext {
  readonly group: Group;
  readonly clock: Clock;
  readonly applied: AppliedIndexWaiter;
}

/** Waits until this node has applied the client's cursor. Returns a problem if the wait fails. */
export async function catchUpToCursor(
  here: CursorContext,
  cursor: Cursor,
): Promise<Problem | undefined> {
  const { group } = here;
  if (isKnown(group, cursor)) return undefined;
  const point = await readPoint(here);
  if (point.kind === 'refused')
    return problem(
      point.code,
      'the newest committed entry cannot be determined now; connect again when a leader is known',
    );
  return cursor.index > point.index
    ? undefined
    : waitForIndex(here, targetIndexFor(cursor, point.index, group));
}

/** Waits until this node has applied all that is committed now. Returns whether it has. */
export async function catchUpToLeader(here: CursorContext): Promise<boolean> {
  const point = await readPoint(here);
  return point.kind === 'at' && (await waitForIndex(here, point.index)) === undefined;
}

function readPoint({ group, clock }: CursorContext): Promise<Point> {
  return withTimeout(group.read(), { clock, within: WAIT_MS_MAX, otherwise: UNANSWERED });
}

/** Returns the index to wait for. An unknown history can begin at any entry up to the newest one. */
function targetIndexFor(cursor: Cursor, newest: number, { lineage }: Group): number {
  return lineage.partingFrom(cursor) === undefined ? cursor.index : newest;
}

function isKnown({ machine, lineage }: Group, cursor: Cursor): boolean {
  return cursor.index <= machine.position.index && lineage.partingFrom(cursor) === undefined;
}

type Point = Awaited<ReturnType<Group['read']>>;

const UNANSWERED: Point = { kind: 'refused', code: 'no-leader' };

async function waitForIndex(
  { group, applied }: CursorContext,
  wanted: number,
): Promise<Problem | undefined> {
  const waited = await applied.waitFor({ index: wanted, within: WAIT_MS_MAX });
  if (waited === 'reached') return undefined;
  const { index } = group.machine.position;
  return problem(
    'behind',
    `entry ${wanted} is not applied here; connect again later, or to another node`,
    { index, wanted },
  );
}
