/**
 * A client may have heard from another node what this one has not applied yet, when it comes here to go on.
 * Its cursor is not wrong then: it waits until this node is there.
 *
 * ```
 *  cursor ≤ applied here ─▶ go on        ≤ committed ─▶ wait, go on        beyond ─▶ of another history: the stream says so
 * ```
 *
 * It may also name a history that this node does not know yet.
 */
import type { Clock, Milliseconds } from '../../base/time.ts';
import type { Group } from '../../protocols/group/group.ts';
import type { Cursor } from '../../protocols/group/lineage.ts';
import type { AppliedIndex } from '../state/applied-index.ts';
import { answeredWithin } from '../../base/deadline.ts';
import { problem, type Problem } from '../wire/problem.ts';

/** For each of the two: asking how far the group is, and being there. Beyond it the client is told to come again. */
const WAIT_MS_MAX: Milliseconds = 5_000;

interface Here {
  readonly group: Group;
  readonly clock: Clock;
  readonly applied: AppliedIndex;
}

/** Waits until this node has what the client has. @returns why it is not there, if so */
export async function behind(here: Here, cursor: Cursor): Promise<Problem | undefined> {
  const { group, clock } = here;
  if (isKnown(group, cursor)) return undefined;
  const point = await answeredWithin(group.read(), {
    clock,
    within: WAIT_MS_MAX,
    otherwise: UNANSWERED,
  });
  if (point.kind === 'refused')
    return problem(
      point.code,
      'the newest committed entry cannot be determined now; connect again when a leader is known',
    );
  return cursor.index > point.index
    ? undefined
    : arrival(here, wantedFor(cursor, point.index, group));
}

/** A history that is not known here may begin anywhere up to the newest entry. */
function wantedFor(cursor: Cursor, newest: number, { lineage }: Group): number {
  return lineage.partingFrom(cursor) === undefined ? cursor.index : newest;
}

function isKnown({ machine, lineage }: Group, cursor: Cursor): boolean {
  return cursor.index <= machine.position.index && lineage.partingFrom(cursor) === undefined;
}

type Point = Awaited<ReturnType<Group['read']>>;

const UNANSWERED: Point = { kind: 'refused', code: 'no-leader' };

async function arrival({ group, applied }: Here, wanted: number): Promise<Problem | undefined> {
  const waited = await applied.reaches({ index: wanted, within: WAIT_MS_MAX });
  if (waited === 'reached') return undefined;
  const { index } = group.machine.position;
  return problem(
    'behind',
    `entry ${wanted} is not applied here; connect again later, or to another node`,
    { index, wanted },
  );
}
