import { expect, test } from 'vitest';
import type { Job } from '../../../src/client/client.ts';
import { claimsOf, type Outcome } from '../../../tools/demo/jobs/claims.ts';
import type { JobTables } from '../../../tools/demo/jobs/tables.ts';

const PLACE = { job_id: 'j1', dc_id: 'east' };
const aggregate = { total_completed: 9, total_failed: 1 };
const JOB = { job_id: 'j1', status: 'completed', target_dcs: ['east'], results: [{}], aggregate };
const TABLES = {
  managers: [{ ...PLACE, manager_id: 'm2' }],
  jobs: [JOB],
  gates: [],
  dcJobs: [PLACE],
  workflows: [],
  measurements: [{ count: 10 }],
} as unknown as JobTables;
const CALLBACK = { ...(JOB as unknown as Job), gate: 'g2' };
const OUTCOME: Outcome = {
  jobs: 1,
  callbacks: new Map([['j1', CALLBACK]]),
  repeated: 0,
  ledgers: [new Map([['j1', { completed: 9, failed: 1 }]])],
  deaths: [
    { what: 'manager', killed: 'm1', place: PLACE },
    { what: 'gate', killed: 'g1', place: PLACE },
    { what: 'node', killed: 'n1', successor: 'n2' },
  ],
  standings: [{ id: 'n1', index: 5, digest: 'same' }],
  live: [TABLES, TABLES],
  replayed: [{ digest: 'same', tables: TABLES }],
};

function broken(changes: Partial<Outcome>): readonly string[] {
  const claims = claimsOf({ ...OUTCOME, ...changes });
  return claims.filter(({ holds }) => !holds).map(({ claim }) => claim);
}

test('all checks pass for a correct run', () => {
  expect(broken({})).toEqual([]);
});

const OTHER: JobTables = { ...TABLES, managers: [] };

test.each<[string, Partial<Outcome>, RegExp]>([
  ['a job is missing', { jobs: 2 }, /^every job was completed/],
  ['a worker did more', { ledgers: [...OUTCOME.ledgers, ...OUTCOME.ledgers] }, /^the aggregates/],
  ['a measurement is lost', { ledgers: [new Map()] }, /^the latency/],
  ['no callback came', { callbacks: new Map(), deaths: [] }, /^every callback/],
  ['callbacks were repeated', { repeated: 2 }, /^every callback/],
  [
    'nobody took over',
    { deaths: [{ what: 'manager', killed: 'm2', place: PLACE }] },
    /^others finished/,
  ],
  ['a node has another map', { live: [TABLES, OTHER] }, /same on all nodes$/],
  ['a replay has another map', { replayed: [{ digest: 'same', tables: OTHER }] }, /replay/],
  ['a replay has another digest', { replayed: [{ digest: 'other', tables: TABLES }] }, /replay/],
])('a claim is broken when %s', (_, changes, claim) => {
  expect(broken(changes)).toContainEqual(expect.stringMatching(claim));
});
