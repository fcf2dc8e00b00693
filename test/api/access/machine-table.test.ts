/** Sends every endpoint and every command with the token of a machine, over each transport. */
import { expect, test } from 'vitest';
import { isMachineFact } from '../../../src/api/access/machine-rights.ts';
import { ENDPOINTS } from '../../../src/api/server/endpoints.ts';
import { MAIN_PROJECTIONS } from '../../../src/projections/registry.ts';
import { ONE, responsesTo, startMachineNode } from './machine-node.ts';

const OPEN_READS = [
  'GET /v1/nodes/{node_id}',
  'GET /v1/work',
  'GET /v1/work/{work_id}',
  'GET /v1/work/{work_id}/dependencies',
];
const OPEN_WRITES = [
  'POST /v1/commands',
  'POST /v1/commands/batch',
  'POST /v1/nodes/{node_id}/heartbeat',
  'POST /v1/nodes/{node_id}/output/answer',
  'POST /v1/nodes/{node_id}/output/poll',
  'POST /v1/nodes/{node_id}/progress',
  'POST /v1/work/claim',
  'POST /v1/work/extend',
  'POST /v1/work/running',
  'POST /v1/work/{work_id}/complete',
  'POST /v1/work/{work_id}/extend',
  'POST /v1/work/{work_id}/fail',
  'POST /v1/work/{work_id}/release',
  'POST /v1/work/{work_id}/start',
];
const OPEN_COMMANDS = [
  'claim_work',
  'complete_work',
  'extend_work',
  'fail_work',
  'open_client_session',
  'register_node',
  'release_work',
  'report_running_work',
  'start_work',
];

const GUARDED = [...ENDPOINTS, { method: 'GET', path: '/metrics', role: 'reader' } as const]
  .filter(({ role }) => role !== null)
  .map((endpoint) => ({
    name: `${endpoint.method} ${endpoint.path}`,
    method: endpoint.method,
    path: endpoint.path.replaceAll(/\{\w+\}/g, 'gpu-1'),
    isFromMemory: 'fresh' in endpoint,
  }));
const NAMES = GUARDED.map(({ name }) => name);
const TYPES = MAIN_PROJECTIONS.flatMap(({ commands }) => Object.keys(commands));

/** Returns the names whose responses are not `forbidden`. */
function openAmong(names: readonly string[], responses: readonly unknown[]): readonly string[] {
  const isOpen = (place: number) => !JSON.stringify(responses[place]).includes('"forbidden"');
  return names.filter((_name, place) => isOpen(place)).toSorted();
}

test('HTTP serves a machine only the listed endpoints', async () => {
  const { ask } = await startMachineNode();
  const said = await Promise.all(
    GUARDED.map(({ method, path }) =>
      ask.send(method, path, method === 'GET' ? undefined : {}, ONE),
    ),
  );
  expect(
    openAmong(
      NAMES,
      said.map(({ body }) => body),
    ),
  ).toEqual([...OPEN_READS, ...OPEN_WRITES]);
});

test('the websocket serves a machine the same reads and calls', async () => {
  const { listen } = await startMachineNode();
  const reads = GUARDED.filter(({ isFromMemory }) => isFromMemory);
  const calls = GUARDED.filter(({ method }) => method !== 'GET');
  const responses = await responsesTo(await listen(), [
    ...reads.map(({ path }) => ({ kind: 'get', path })),
    ...calls.map(({ method, path }) => ({ kind: 'call', method, path, body: '{}' })),
  ]);
  const names = [...reads, ...calls].map(({ name }) => name);
  expect(openAmong(names, responses)).toEqual([...OPEN_READS, ...OPEN_WRITES]);
});

test('a machine proposes only the listed commands, alone, in a batch or on the websocket', async () => {
  const { ask, listen } = await startMachineNode();
  const commands = TYPES.map((type) => ({ type, data: {} }));
  const bodiesOf = (path: string, wrap: (command: object) => object) =>
    Promise.all(commands.map(async (one) => (await ask.post(path, wrap(one), ONE)).body));
  const alone = await bodiesOf('/v1/commands', (command) => command);
  const batched = await bodiesOf('/v1/commands/batch', (command) => ({ commands: [command] }));
  const proposals = commands.map((command) => ({ kind: 'propose', ...command }));
  const streamed = await responsesTo(await listen(), proposals);
  for (const responses of [alone, batched, streamed])
    expect(openAmong(TYPES, responses)).toEqual(OPEN_COMMANDS);
});

test('a machine sees only the facts that concern itself', () => {
  const types = MAIN_PROJECTIONS.flatMap(({ folds }) => Object.keys(folds));
  expect(types.filter((type) => isMachineFact({ type })).toSorted()).toEqual([
    'client_session_opened',
    'node_registered',
    'work_cancelled',
    'work_claimed',
    'work_completed',
    'work_extended',
    'work_failed',
    'work_released',
    'work_started',
  ]);
});
