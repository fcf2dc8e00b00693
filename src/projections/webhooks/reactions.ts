/** Turns facts of other projections into webhook events. Changes no outcome or row unless a webhook subscribes. */
import { assert } from '../../base/assert.ts';
import type {
  Moment,
  Projection,
  RuleContext,
  WritableTables,
} from '../state-machine/projection.ts';
import { reactions } from '../state-machine/reactions.ts';
import { catchUp } from '../state-machine/real-time.ts';
import type { NodeFacts } from '../nodes/nodes.ts';
import type { BenchFacts } from '../work-queue/holders/bench.ts';
import type { Facts as WorkFacts } from '../work-queue/facts.ts';
import { workRow } from '../work-queue/items/work-table.ts';
import type { EventData } from './events.ts';
import { announce, announceItem, subscribers } from './outbox.ts';
import type { Facts } from './webhooks.ts';

/** Statuses in which a work item is not retried automatically. */
const GIVEN_UP: ReadonlySet<string> = new Set(['failed', 'dead', 'timeout']);
/** The maximum length of the error in an event, in code points. The work item keeps the full text. */
const ERROR_LENGTH_MAX = 200;

function announceIfDead(
  tables: WritableTables,
  { work_id, status, error }: EventData['work_dead'],
  moment: Moment,
): void {
  if (!GIVEN_UP.has(status)) return;
  const data = { work_id, status, error: Array.from(error).slice(0, ERROR_LENGTH_MAX).join('') };
  announceItem(tables, workRow(tables, work_id).queue, { type: 'work_dead', data }, moment);
}

/** They read the row of the item, so they must run before the fact's own fold. */
export const ITEM_WEBHOOK_REACTIONS = reactions<WorkFacts>({
  work_failed: announceIfDead,
  work_expired: (tables, fact, moment) =>
    announceIfDead(tables, { ...fact, error: fact.reason }, moment),
  work_dependency_failed: (tables, fact, moment) =>
    announceIfDead(tables, { ...fact, error: `${fact.dependency} was not completed` }, moment),
});

export const NODE_WEBHOOK_REACTIONS = reactions<NodeFacts | BenchFacts>({
  node_state_changed: (tables, { node_id, state }, moment) => {
    if (state === 'dead') announce(tables, { type: 'node_offline', data: { node_id } }, moment);
  },
  node_benched: (tables, { type, node_id, items, until }, moment) => {
    const seconds = (until - moment.at) / 1000;
    announce(tables, { type, data: { node_id, items, seconds } }, moment);
  },
  node_unbenched: (tables, { type, node_id, reason }, moment) =>
    announce(tables, { type, data: { node_id, reason } }, moment),
});

function beginTerm(ctx: RuleContext, { leader_id }: { readonly leader_id: string }): undefined {
  catchUp(ctx);
  if (subscribers(ctx.tables, 'leader_changed').length > 0)
    ctx.emit<Facts>({ type: 'leader_changed', leader_id });
}

/** Wraps `no_op`, the first command of a term, so that it also emits a fact that names the new leader. */
export function withLeaderEvents<Rules extends Projection>(rules: Rules): Rules {
  const { no_op } = rules.commands;
  assert(no_op !== undefined, 'the projection has the command that begins a term');
  return { ...rules, commands: { ...rules.commands, no_op: { ...no_op, decide: beginTerm } } };
}
