/**
 * The stored form of an outcome. A large field that a fact repeats from its command is stored only once, with the
 * command.
 *
 * ```
 *  command  {work_id, token, result}                 outcome  {kind: applied, facts: [{type: work_completed, work_id, token}]}
 *                             └────────── read back ──────────────────────────────────────────────────────────▶ result
 * ```
 *
 * This saves memory, because at least one page of 256 recent outcomes is cached and each result may be 1 MiB. Rules
 * version 1 stores complete facts, which remain readable under every version.
 */
import { type Entry, packOnHotPath, packr } from '../../log/format/command.ts';
import type { Fact, Outcome } from './outcome.ts';

const SHORT_OUTCOMES_SINCE = 2;

/**
 * The field that each fact type repeats from its command. The encoding of outcomes depends on this map, so an addition
 * requires a new rules version.
 */
export const REPEATED_FIELDS = {
  work_completed: 'result',
  job_assigned: 'config',
  job_assignment_completed: 'result',
} as const;
const REPEATED: Readonly<Record<string, string>> = REPEATED_FIELDS;

export function encodeOutcome(outcome: Outcome, rules: number): Buffer {
  const stored = rules < SHORT_OUTCOMES_SINCE ? outcome : withoutRepeated(outcome);
  return packOnHotPath(stored);
}

/** Removes the repeated fields. Most outcomes have none and are returned without copying. */
function withoutRepeated(outcome: Outcome): Outcome {
  if (outcome.kind !== 'applied' || !outcome.facts.some(repeats)) return outcome;
  return { ...outcome, facts: outcome.facts.map(stripRepeated) };
}

function repeats({ type }: Fact): boolean {
  return REPEATED[type] !== undefined;
}

function stripRepeated(fact: Fact): Fact {
  const repeated = REPEATED[fact.type];
  const stored: Record<string, unknown> = {};
  for (const name in fact) if (name !== repeated) stored[name] = fact[name as keyof Fact];
  return stored as unknown as Fact;
}

/**
 * Decodes a stored outcome and restores its repeated fields.
 * @param data the data of the command that produced the outcome
 */
export function decodeOutcome(bytes: Uint8Array, data: Entry['data']): Outcome {
  // The cast is safe because the state machine wrote the outcome and the checksum of its page was verified.
  const outcome = packr.unpack(bytes) as Outcome;
  return needsCommandData(outcome) ? restoreRepeatedFields(outcome, data) : outcome;
}

/** Reports whether the outcome lacks fields that must be restored from its command. */
export function needsCommandData(outcome: Outcome): boolean {
  return outcome.kind === 'applied' && outcome.facts.some(lacksRepeated);
}

function lacksRepeated(fact: Fact): boolean {
  const name = REPEATED[fact.type];
  return name !== undefined && !(name in fact);
}

export function restoreRepeatedFields(outcome: Outcome, data: Entry['data']): Outcome {
  if (outcome.kind !== 'applied') return outcome;
  return { ...outcome, facts: outcome.facts.map((fact) => withRepeated(fact, data)) };
}

function withRepeated(fact: Fact, data: Entry['data']): Fact {
  if (!lacksRepeated(fact)) return fact;
  const name = REPEATED[fact.type] as string;
  return Object.assign({}, fact, { [name]: data[name] });
}
