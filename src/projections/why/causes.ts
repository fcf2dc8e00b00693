/** Finds the fact that led to another one, such as the death of a machine that ended an attempt. */
import type { Subject } from '../../base/subject.ts';
import { type AnyFact, factsOf, type Lookups, type Occurrence } from './story-log.ts';

/** A cause is the newest earlier fact that passes `test`. */
interface Cause {
  readonly test: (fact: AnyFact) => boolean;
  /** The subject of the earlier entries to search. Without it, the cause is in the same entry. */
  readonly subject?: Subject;
}

type CauseRule = (fact: AnyFact, command: string) => Cause | undefined;

const GONE = ['dead', 'left'];

function isGone({ type, state, event }: AnyFact): boolean {
  const states: Readonly<Record<string, unknown>> = {
    node_state_changed: state,
    fleet_change_recorded: event,
  };
  return GONE.includes(String(states[type]));
}

function lossOf(machine: unknown): Cause {
  return {
    test: (fact) =>
      (isGone(fact) && fact['node_id'] === machine) ||
      (fact.type === 'gate_session_ended' && fact['gate_id'] === machine),
  };
}

function factOfItem(work_id: unknown, types: readonly string[]): Cause {
  return {
    subject: `work:${String(work_id)}`,
    test: (fact) => types.includes(fact.type) && isOfItem(fact, work_id),
  };
}

export function isOfItem({ work_id, work_ids }: AnyFact, wanted: unknown): boolean {
  return work_id === wanted || (Array.isArray(work_ids) && work_ids.includes(wanted));
}

/** The facts with which an item can end without being completed. */
const FAILURES = [
  'work_failed',
  'work_expired',
  'work_cancelled',
  'work_dependency_failed',
  'work_purged',
];
const COMPLETION: Cause = { test: ({ type }) => type === 'work_completed' };

function cancelRequestOf({ work_id }: AnyFact): Cause {
  return factOfItem(work_id, ['work_cancel_requested']);
}

function causeOfExpiry(fact: AnyFact): Cause | undefined {
  if (fact['reason'] === 'node-gone') return { test: isGone };
  return fact['status'] === 'cancelled' ? cancelRequestOf(fact) : undefined;
}

function endOfJob({ job_id }: AnyFact): Cause {
  return {
    test: (fact) =>
      ['job_set', 'job_ended', 'job_deleted'].includes(fact.type) && fact['job_id'] === job_id,
  };
}

const RULES: ReadonlyMap<string, CauseRule> = new Map(
  Object.entries<CauseRule>({
    work_activated: () => COMPLETION,
    work_retried: () => COMPLETION,
    work_expired: causeOfExpiry,
    work_cancelled: (fact, command) =>
      command.startsWith('cancel_work') ? undefined : cancelRequestOf(fact),
    work_dependency_failed: ({ dependency }) => factOfItem(dependency, FAILURES),
    job_reassigned: ({ from_node_id }, command) =>
      command === 'move_assignments'
        ? { ...lossOf(from_node_id), subject: `machine:${String(from_node_id)}` }
        : lossOf(from_node_id),
    job_claim_released: ({ holder }) => lossOf(holder),
    dc_job_moved: endOfJob,
    workflow_moved: endOfJob,
  }),
);

function causeRuleOf({ fact, entry }: Occurrence): Cause | undefined {
  return RULES.get(fact.type)?.(fact, entry.type);
}

/** Returns the cause of a fact if it is in the same entry. */
export function causeInEntry(occurrence: Occurrence): Occurrence | undefined {
  const cause = causeRuleOf(occurrence);
  if (cause === undefined) return undefined;
  const facts = factsOf(occurrence);
  const fact = facts.slice(0, facts.indexOf(occurrence.fact)).findLast(cause.test);
  return fact && { ...occurrence, fact };
}

export async function findCause(
  occurrence: Occurrence,
  lookups: Lookups,
): Promise<Occurrence | undefined> {
  const [near, cause] = [causeInEntry(occurrence), causeRuleOf(occurrence)];
  if (near !== undefined || cause?.subject === undefined) return near;
  return lookups.findNewest(cause.subject, { from: 1, to: occurrence.entry.index - 1 }, cause.test);
}
