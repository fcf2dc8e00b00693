import { randomBytes } from 'node:crypto';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Endpoint } from '../../src/api/endpoint/endpoint.ts';
import { ENDPOINTS } from '../../src/api/server/endpoints.ts';
import { LEGACY_ENDPOINTS } from '../../src/api/compat/legacy-endpoints.ts';
import { setSecretEncryption } from '../../src/api/endpoint/proposal.ts';
import { Keyring } from '../../src/protocols/webhooks/keyring.ts';
import { type RunningNode, startNode } from '../support/api/running-node.ts';
import type { Method } from '../api/ask.ts';
import { CheckedAsking, isCheckable } from './described.ts';

let node: RunningNode;
let ask: CheckedAsking;
beforeAll(async () => {
  node = await startNode();
  const keyring = new Keyring({ key: 'any', formerKey: undefined, randomBytes });
  setSecretEncryption(node.group, { keyring, allow: ['127.0.0.1'] });
  ask = new CheckedAsking(node.server);
});
afterAll(() => node.stop());

/** Stands for the token that was granted last. */
const TOKEN = -1;

type Step = readonly [method: Method, url: string, body?: object];

/** Requests that follow each other, so that each endpoint succeeds at least once. */
const WORK: readonly Step[] = [
  ['POST', '/v1/work', { work_id: 'a', config: { nested: [1, { deep: null }] } }],
  ['POST', '/v1/work/batch', { items: [{ work_id: 'b' }, { work_id: 'c' }, { work_id: 'b' }] }],
  ['POST', '/v1/work/claim?dry_run=true', { node_id: 'n' }],
  ['POST', '/v1/work/claim', { node_id: 'n', filter: { queues: ['empty'] } }],
  ['POST', '/v1/work/claim', { node_id: 'n', work_id: 'a' }],
  ['GET', '/v1/work/a'],
  ['POST', '/v1/work/a/start', { token: TOKEN }],
  ['POST', '/v1/work/a/extend', { token: TOKEN, lease_seconds: 90 }],
  [
    'POST',
    '/v1/work/extend',
    {
      items: [
        { work_id: 'a', token: TOKEN },
        { work_id: 'x', token: 1 },
      ],
    },
  ],
  ['POST', '/v1/work/a/complete', { token: TOKEN, result: { loss: '0.1' } }],
  ['POST', '/v1/work/claim', { node_id: 'n', work_id: 'b' }],
  ['POST', '/v1/work/b/release', { token: TOKEN }],
  ['POST', '/v1/work/claim', { node_id: 'n', work_id: 'b' }],
  ['POST', '/v1/work/b/fail', { token: TOKEN, error: 'no luck' }],
  ['POST', '/v1/work/c/cancel', { reason: 'enough' }],
  ['POST', '/v1/work/c/retry', {}],
  ['GET', '/v1/work/c/explain'],
  ['GET', '/v1/work/c/output'],
  ['POST', '/v1/nodes/n/progress', { items: [{ work_id: 'c', token: 1, fraction: 0.5 }] }],
  ['POST', '/v1/nodes/n/output/poll', { process: 'p' }],
  ['POST', '/v1/nodes/n/output/answer', { id: 'late', kind: 'off' }],
  ['GET', '/v1/work/c/dependencies'],
  ['POST', '/v1/work/wait', { work_ids: ['a', 'c', 'none'], wait_seconds: 0 }],
  ['GET', '/v1/why/work/b'],
  ['GET', '/v1/why/machine/n'],
  ['POST', '/v1/work', { work_id: 'lost', queue: 'lost', max_attempts: 1 }],
  ['POST', '/v1/work/claim', { node_id: 'n', work_id: 'lost' }],
  ['POST', '/v1/work/lost/fail', { token: TOKEN, error: 'no disk' }],
  ['GET', '/v1/overview'],
  ['GET', '/v1/overview/alerts/items-failed'],
  ['GET', '/v1/overview/work?sort=-duration'],
  ['GET', '/v1/fleet'],
  ['GET', '/v1/activity'],
  ['GET', '/v1/timeline'],
  ['GET', '/v1/work?limit=2'],
  ['PUT', '/v1/queues/default', { soft: 1, hard: 2, recovery: 0 }],
  ['GET', '/v1/queues'],
  ['GET', '/v1/queues/default'],
  ['GET', '/v1/work/stats'],
  ['POST', '/v1/queues/default/pause', {}],
  ['POST', '/v1/queues/default/resume', {}],
  ['POST', '/v1/queues/default/purge', { statuses: ['completed'] }],
];

const CANDIDATE = { node_id: 'n', gpu_power: 1000, capacity_free: 1000, load: 0 };

const JOBS_AND_LOCKS: readonly Step[] = [
  ['POST', '/v1/assignments', { job_id: 'j', node_id: 'n' }],
  ['POST', '/v1/assignments/j/start', { token: TOKEN }],
  ['POST', '/v1/assignments/j/complete', { token: TOKEN, result: { games: 3 } }],
  ['POST', '/v1/assignments', { job_id: 'k', candidates: [CANDIDATE] }],
  ['POST', '/v1/assignments/k/reassign', { token: TOKEN, node_id: 'm' }],
  ['GET', '/v1/assignments'],
  ['GET', '/v1/assignments/stats'],
  ['GET', '/v1/assignments/j'],
  ['GET', '/v1/assignments/k/explain'],
  ['POST', '/v1/assignments/k/fail', { token: TOKEN, error: 'gone' }],
  ['PUT', '/v1/locks/gate', { owner: 'ann', lock_delay_seconds: 9 }],
  ['POST', '/v1/locks/gate/renew', { owner: 'ann', token: TOKEN }],
  ['GET', '/v1/locks/gate'],
  ['GET', '/v1/locks'],
  ['DELETE', '/v1/locks/gate?owner=ann'],
];

const COMMANDS = [
  { type: 'add_work', data: { work_id: 'd' } },
  { type: 'release_lock', data: { name: 'free', owner: 'o' } },
];

const NODE: readonly Step[] = [
  ['GET', '/v1/commands'],
  ['POST', '/v1/commands', { type: 'acquire_lock', data: { name: 'l', owner: 'o' } }],
  ['POST', '/v1/commands/batch', { commands: COMMANDS }],
  ['GET', '/v1/groups'],
  ...['/v1/log', '/v1/groups/main/log'].flatMap((log) =>
    ['', '/stats', '/pages/0', '/2'].map((rest) => ['GET', `${log}${rest}`] as const),
  ),
  ['GET', '/v1/tlog/consistency?from=1&to=3'],
  ['GET', '/v1/groups/main/tlog/consistency?from=1&to=3'],
  ['GET', '/v1/raft'],
  ['GET', '/raft/status'],
  ['GET', '/raft/status?group=main'],
  ['POST', '/v1/raft/transfer', { to: 'n1' }],
  ['POST', '/v1/raft/snapshot', {}],
  ['GET', '/v1/upgrade'],
  ['POST', '/v1/upgrade'],
  // Nodes came with the rules version that this puts in force.
  ['POST', '/v1/commands', { type: 'register_node', data: { node_id: 'gpu-1', reports: true } }],
  ['POST', '/v1/work/cancel', { work_ids: ['c', 'x'] }],
  ['POST', '/v1/work/retry', { work_ids: ['c', 'x'] }],
  ['POST', '/v1/work/running', { items: [{ work_id: 'c', token: 1 }] }],
  ['GET', '/v1/nodes?state=alive'],
  ['GET', '/v1/nodes/gpu-1'],
  ['GET', '/v1/nodes/gpu-1/history'],
  ['PUT', '/v1/jobs/j', { target_dcs: ['east'], submission: { vus: 50 } }],
  ['PUT', '/v1/jobs/j/target-dcs', { target_dcs: ['east', 'west'] }],
  ['PUT', '/v1/jobs/j/target-dcs/north', {}],
  ['PUT', '/v1/jobs/j/leader', { leader_id: 'gate-1' }],
  ['POST', '/v1/jobs/j/leader/claim', { claimer_id: 'gate-1', fencing_token: TOKEN }],
  ['POST', '/v1/jobs/j/leader/takeover', { leader_id: 'gate-2', seen_token: TOKEN }],
  ['DELETE', '/v1/jobs/j/leader', { token: TOKEN }],
  ['PUT', '/v1/jobs/j/leases/east', { lease_holder: 'gate-1' }],
  ['DELETE', '/v1/jobs/j/leases/east', { token: TOKEN }],
  ['PUT', '/v1/jobs/j/leases/west', { lease_holder: 'gate-1' }],
  ['PUT', '/v1/jobs/j/leader', { leader_id: 'gate-1', leader_addr: '10.0.0.1:9000' }],
  ['PUT', '/v1/jobs/j/dc-managers/east', { manager_id: 'm-1' }],
  ['GET', '/v1/jobs/j/dc-managers/east'],
  ['GET', '/v1/dc-managers?job=j'],
  ['GET', '/v1/jobs?status=submitted'],
  ['PUT', '/v1/jobs/j/submission', { submission: { vus: 60 } }],
  ['PUT', '/v1/jobs/j/callback', { callback_addr: '10.0.0.9:80' }],
  ['PUT', '/v1/jobs/j/results/east', { status: 'failed', errors: ['no workers'] }],
  ['PUT', '/v1/jobs/j/results/east/workflows/w', { result: { p99: 12 } }],
  [
    'POST',
    '/v1/commands',
    { type: 'gate_membership_event', data: { events: [{ node_id: 'gate-1', event: 'join' }] } },
  ],
  ['GET', '/v1/jobs/j'],
  ['GET', '/v1/jobs/j/workflow-results'],
  ['GET', '/v1/gates'],
  ...[
    { type: 'create_job', data: { job_id: 'j', dc_id: 'east' } },
    { type: 'assume_job_leadership', data: { job_id: 'j', dc_id: 'east', leader_id: 'm-1' } },
    { type: 'register_workflow', data: { job_id: 'j', dc_id: 'east', workflow_id: 'w' } },
    {
      type: 'register_sub_workflow',
      data: { job_id: 'j', dc_id: 'east', workflow_id: 'w', worker_id: 'gpu-1' },
    },
  ].map((command): Step => ['POST', '/v1/commands', command]),
  ['GET', '/v1/dc-jobs?job=j'],
  [
    'POST',
    '/v1/commands',
    {
      type: 'flush_stats_window',
      data: {
        node_id: 'm-1',
        boot: 'b',
        sequence: 1,
        at: 1_000_000,
        duration_ms: 5000,
        windows: [
          { job_id: 'j', count: 1, sum: 2, min: 2, max: 2, values: [{ value: 2, count: 1 }] },
        ],
      },
    },
  ],
  ['GET', '/v1/stats/windows?job=j&from=0&to=2000000'],
  ['GET', '/v1/jobs/j/datacenters/east'],
  ['GET', '/v1/jobs/j/datacenters/east/workflows'],
  ['GET', '/v1/datacenters'],
  ['DELETE', '/v1/jobs/j/callback', {}],
  ['DELETE', '/v1/jobs/j/dc-managers', {}],
  ['PUT', '/v1/jobs/j/fence-token', {}],
  ['DELETE', '/v1/jobs/j', {}],
  ['POST', '/v1/nodes/gpu-1/heartbeat', { load: { cpu_percent: 50 } }],
  ['POST', '/v1/nodes/gpu-1/unbench', {}],
  ['PUT', '/v1/training/hex8', { requires: { min_gpus: 1 } }],
  ['POST', '/v1/training/hex8/report', { games: 5, elo: 1500 }],
  ['POST', '/v1/training/hex8/resume', {}],
  ['GET', '/v1/training'],
  ['GET', '/v1/training/hex8'],
  ['DELETE', '/v1/training/hex8'],
  // This node has no sender.
  ['PUT', '/v1/webhooks/h', { url: 'http://127.0.0.1/', format: 'slack' }],
  ['POST', '/v1/webhooks/h/test', {}],
  ['POST', '/v1/webhooks/h/skip', { through: 1 }],
  ['GET', '/v1/webhooks'],
  ['GET', '/v1/webhooks/h'],
  ['GET', '/v1/webhooks/h/events'],
  ['DELETE', '/v1/webhooks/h'],
  ['GET', '/v1/groups/summaries'],
  ['GET', '/v1/groups/sealed'],
  ['GET', '/health'],
  ['GET', '/livez'],
  ['GET', '/readyz'],
  ['GET', '/status'],
  ['GET', '/v1/session'],
  ['POST', '/v1/session', { token: 'any' }],
  ['DELETE', '/v1/session'],
  ['GET', '/v1/diff?from=1'],
];

/** `test/api/source` asks the others. */
const OWN = ENDPOINTS.filter((endpoint) => !new Set<Endpoint>(LEGACY_ENDPOINTS).has(endpoint));

/** A node alone cannot do it; `test/api/admin/raft-cluster.deep.test.ts` asks a cluster. */
const ONLY_IN_A_CLUSTER = ['PUT /v1/voters'];

test('each endpoint answers as OpenAPI describes it', async () => {
  let token = 0;
  for (const [method, url, body] of [...WORK, ...JOBS_AND_LOCKS, ...NODE]) {
    const sent = body && JSON.stringify(body).replaceAll(`token":${TOKEN}`, `token":${token}`);
    const { status, body: said, text } = await ask.send(method, url, sent);
    expect(status, `${method} ${url}: ${text}`).toBe(200);
    if (method !== 'GET') token = said.token ?? token;
  }
  const unanswered = OWN.filter(isCheckable).filter((endpoint) => !ask.answered.has(endpoint));
  expect(unanswered.map(({ method, path }) => `${method} ${path}`)).toEqual(ONLY_IN_A_CLUSTER);
});
