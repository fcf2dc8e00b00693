/** Generators of random histories: commands of every type, retries, preconditions, pauses and leader changes. */
import * as fc from 'fast-check';
import type { Command } from '../../../src/log/format/command.ts';
import { anyIntent, type Intent } from './command-table.ts';

/** One step of a history: a pause, an optional event (`before`), and then a command. */
export interface Step {
  readonly pause: number;
  readonly intent: Intent;
  readonly extras: Partial<Pick<Command, 'once' | 'actor' | 'if_index'>>;
  readonly before: 'nothing' | 'duties' | 'election' | 'unknown type';
}

const mark = fc.oneof(
  fc.record({
    key: fc.constantFrom('k1', 'k2', 'k3', 'k4'),
    print: fc.constantFrom('p', 'p', 'q'),
  }),
  fc.record({ session: fc.integer({ min: 1, max: 40 }), seq: fc.integer({ min: 1, max: 4 }) }),
);

const extras = fc.oneof(
  { weight: 6, arbitrary: fc.constant({}) },
  { weight: 3, arbitrary: fc.record({ actor: fc.constantFrom('ann', 'bob'), once: mark }) },
  { weight: 1, arbitrary: fc.record({ if_index: fc.nat(30) }) },
);

export const anyStep: fc.Arbitrary<Step> = fc.record({
  pause: fc.oneof(
    { weight: 20, arbitrary: fc.constantFrom(0, 1, 700, 5_000) },
    { weight: 3, arbitrary: fc.constantFrom(25_000, 70_000) },
    { weight: 1, arbitrary: fc.constantFrom(700_000, 3_700_000, 90_000_000) },
  ),
  intent: anyIntent,
  extras,
  before: fc.oneof(
    { weight: 8, arbitrary: fc.constant('nothing' as const) },
    { weight: 2, arbitrary: fc.constant('duties' as const) },
    { weight: 1, arbitrary: fc.constantFrom('election' as const, 'unknown type' as const) },
  ),
});

function failsOnN1Only(work_id: string): readonly Intent[] {
  const held = { which: 1, work_id, token: null };
  return [
    { type: 'add_work', data: { work_id } },
    { type: 'claim_work', data: { node_id: 'n1', work_id } },
    { type: 'fail_work', data: { ...held, delay_seconds: 0 } },
    { type: 'claim_work', data: { node_id: 'n2', work_id } },
    { type: 'complete_work', data: held },
  ];
}

/** Initial steps that bench n1. Random steps rarely produce enough failures for that. */
export const BENCHING: readonly Step[] = [
  ...[2, 3].map((version) => ({ type: 'raise_rules_version', data: { version } })),
  ...['n1', 'n2'].map((node_id) => ({ type: 'register_node', data: { node_id, worker: {} } })),
  ...['b1', 'b2', 'b3', 'b4', 'b5'].flatMap(failsOnN1Only),
  { type: 'update_bench', data: {} },
].map((intent) => ({ pause: 0, intent, extras: {}, before: 'nothing' }));

const STRANDED = { job_id: 'stranded', node_id: 'lost' };
const LED = { job_id: 'led', dc_id: 'east' };

/** Steps that exercise the duties of gates, leases and assignments. They need rules version 3. */
export const ABANDONING: readonly Step[] = [
  ...['spare', 'lost'].map((node_id) => ({ type: 'register_node', data: { node_id } })),
  {
    type: 'node_membership_event',
    data: { events: [{ node_id: 'lost', event: 'dead', source: 'http' }] },
  },
  { type: 'assign_job', data: STRANDED },
  { type: 'move_assignments', data: { node_id: 'lost' } },
  { type: 'set_job', data: { job_id: LED.job_id } },
  {
    type: 'gate_membership_event',
    data: { events: [{ node_id: 'lost', event: 'join', lease_seconds: 1 }] },
  },
  { type: 'create_lease', data: { ...LED, lease_holder: 'lost', lease_seconds: 1 } },
  { type: 'expire_gates', data: { gates: [{ gate_id: 'lost' }] } },
  { type: 'expire_leases', data: { leases: [{ which: 0, ...LED }] } },
].map((intent) => ({
  pause: intent.type === 'expire_gates' ? 2_000 : 0,
  intent,
  extras: {},
  before: 'nothing',
}));
