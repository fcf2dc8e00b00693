/**
 * An outcome as it is stored: what a fact repeats of its command is stored once, with the command.
 *
 * ```
 *  command  {work_id, token, result}                 outcome  {kind: applied, facts: [{type: work_completed, work_id, token}]}
 *                             └────────── read back ──────────────────────────────────────────────────────────▶ result
 * ```
 *
 * Recent outcomes are kept in memory, a page of 256 at least, and results may have 1 MiB each. Under rules version 1 facts
 * are stored whole, and are read so under any version.
 */
import { type Entry, packOften, packr } from '../../log/format/command.ts';
import type { Fact, Outcome } from './outcome.ts';

const SINCE = 2;

/** By type of the fact: the field that its command has, too. The bytes of outcomes depend on it: what comes later needs a rules version. */
const REPEATED: Readonly<Record<string, string>> = {
  work_completed: 'result',
  job_assigned: 'config',
  job_assignment_completed: 'result',
};

export function encodeOutcome(outcome: Outcome, rules: number): Buffer {
  const stored = rules < SINCE ? outcome : withoutRepeated(outcome);
  return packOften(stored);
}

/** Most outcomes repeat nothing, and are not copied. */
function withoutRepeated(outcome: Outcome): Outcome {
  if (outcome.kind !== 'applied' || !outcome.facts.some(repeats)) return outcome;
  return { ...outcome, facts: outcome.facts.map(stripped) };
}

function repeats({ type }: Fact): boolean {
  return REPEATED[type] !== undefined;
}

function stripped(fact: Fact): Fact {
  const repeated = REPEATED[fact.type];
  const stored: Record<string, unknown> = {};
  for (const name in fact) if (name !== repeated) stored[name] = fact[name as keyof Fact];
  return stored as unknown as Fact;
}

/** @param data of the command that led to it */
export function decodeOutcome(bytes: Uint8Array, data: Entry['data']): Outcome {
  // Outcomes are written by the machine, and their page's checksum was verified.
  const outcome = packr.unpack(bytes) as Outcome;
  return lacksSomething(outcome) ? completed(outcome, data) : outcome;
}

/** Whether the command has to be looked at to tell all of it. */
export function lacksSomething(outcome: Outcome): boolean {
  return outcome.kind === 'applied' && outcome.facts.some(lacksRepeated);
}

function lacksRepeated(fact: Fact): boolean {
  const name = REPEATED[fact.type];
  return name !== undefined && !(name in fact);
}

export function completed(outcome: Outcome, data: Entry['data']): Outcome {
  if (outcome.kind !== 'applied') return outcome;
  return { ...outcome, facts: outcome.facts.map((fact) => withRepeated(fact, data)) };
}

function withRepeated(fact: Fact, data: Entry['data']): Fact {
  if (!lacksRepeated(fact)) return fact;
  const name = REPEATED[fact.type] as string;
  return Object.assign({}, fact, { [name]: data[name] });
}
