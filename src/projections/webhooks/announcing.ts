/** Which facts of other projections are events. Without a webhook that asks for them, no outcome and no row changes. */
import { assert } from '../../base/assert.ts';
import type { Moment, Projection, Ruling, WritableTables } from '../machine/projection.ts';
import { reactions } from '../machine/reactions.ts';
import { catchUp } from '../machine/real-time.ts';
import type { NodeFacts } from '../nodes/nodes.ts';
import type { Facts as WorkFacts } from '../work-queue/facts.ts';
import type { EventData } from './events.ts';
import { announce, subscribers } from './outbox.ts';
import type { Facts } from './webhooks.ts';

/** Work in these states is not tried again by itself. */
const GIVEN_UP: ReadonlySet<string> = new Set(['failed', 'dead', 'timeout']);
/** Of an error, in code points; the item has all of it. */
const ERROR_LENGTH_MAX = 200;

function ended(
  tables: WritableTables,
  { work_id, status, error }: EventData['work_dead'],
  moment: Moment,
): void {
  if (!GIVEN_UP.has(status)) return;
  const data = { work_id, status, error: Array.from(error).slice(0, ERROR_LENGTH_MAX).join('') };
  announce(tables, { type: 'work_dead', data }, moment);
}

export const ANNOUNCEMENTS = reactions<WorkFacts | NodeFacts>({
  work_failed: ended,
  work_expired: (tables, fact, moment) => ended(tables, { ...fact, error: fact.reason }, moment),
  work_dependency_failed: (tables, fact, moment) =>
    ended(tables, { ...fact, error: `${fact.dependency} was not completed` }, moment),
  node_state_changed: (tables, { node_id, state }, moment) => {
    if (state === 'dead') announce(tables, { type: 'node_offline', data: { node_id } }, moment);
  },
});

function beginTerm(ruling: Ruling, { leader_id }: { readonly leader_id: string }): undefined {
  catchUp(ruling);
  if (subscribers(ruling.tables, 'leader_changed').length > 0)
    ruling.emit<Facts>({ type: 'leader_changed', leader_id });
}

/** The first entry of a term has no fact that names the leader, so it gets one. */
export function announcingLeaders(rules: Projection): Projection {
  const { no_op } = rules.commands;
  assert(no_op !== undefined, 'the projection has the command that begins a term');
  return { ...rules, commands: { ...rules.commands, no_op: { ...no_op, decide: beginTerm } } };
}
