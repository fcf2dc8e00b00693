/** Checks that a full node refuses writes or drops old data before its heap runs out, and that it can restart. */
import { once } from 'node:events';
import { expect, onTestFinished, test } from 'vitest';
import { WebSocket } from 'ws';
import {
  CappedNode,
  type Command,
  type Filling,
  LIMIT_BYTES,
  long,
  names,
  times,
} from './capped-node.ts';

const FULL = { status: 429, limit_bytes: LIMIT_BYTES };
const TEXT = { text: 'x'.repeat(60_000) };
const OBJECTS = { list: times(20_000, () => ({})) };
const ERROR = 'e'.repeat(4096);
const VALUES = times(2000, (n) => ({ value: Math.PI * n, count: 1e15 }));

const each = (type: string, data: (n: number) => object): Filling => ({
  step: (n) => [[type, data(n)]],
});

const claimed = (work_id: string): Command[] => [
  ['add_work', { work_id }],
  ['claim_work', { work_id, node_id: 'n' }],
];

const PART = { job_id: 'j', workflow_id: 'w', worker_id: 'n' };
const ITEMS = each('add_work', (n) => ({ work_id: `w${n}`, config: TEXT }));
const JOBS = each('set_job', (n) => ({ job_id: `j${n}`, submission: TEXT }));
const LOCKS = each('acquire_lock', (n) => ({ name: long(n), owner: long(n), ttl_seconds: 3600 }));
const RESULTS: Filling = {
  step: (n) => [...claimed(`r${n}`), ['complete_work', { work_id: `r${n}`, result: TEXT }]],
};
const REWRITES = each('set_job', () => ({ job_id: 'j', submission: TEXT }));
const WINDOWS = each('flush_stats_window', (n) => ({
  node_id: 'n',
  boot: 'b',
  sequence: n + 1,
  at: Date.now(),
  duration_ms: 1,
  windows: [{ job_id: 'j', count: 1, sum: 1, min: 1, max: 1, values: VALUES }],
}));

const REFUSED: Readonly<Record<string, readonly [Filling, object]>> = {
  'large items': [ITEMS, FULL],
  'small items': [each('add_work', (n) => ({ work_id: `w${n}`, queue: `q${n % 9}` })), FULL],
  'items of many objects': [each('add_work', (n) => ({ work_id: `w${n}`, config: OBJECTS })), FULL],
  'items that all differ': [
    each('add_work', (n) => ({
      work_id: long(n),
      work_type: long(n),
      group_key: long(n),
      unique_key: long(n),
      target_node: long(n),
      requires: { memory_mib: n },
    })),
    FULL,
  ],
  assignments: [
    each('assign_job', (n) => ({
      job_id: long(n),
      node_id: long(n),
      job_type: long(n),
      board_type: long(n),
    })),
    { status: 429 },
  ],
  jobs: [JOBS, FULL],
  'datacenters of jobs': [
    each('set_job', (n) => ({ job_id: long(n), target_dcs: names(n, 64) })),
    FULL,
  ],
  workflows: [
    {
      step: (n) => [
        ['create_job', { job_id: long(n) }],
        ...times<Command>(50, (at) => [
          'register_workflow',
          { job_id: long(n), workflow_id: long(at), name: ERROR },
        ]),
      ],
    },
    FULL,
  ],
  'claims of jobs': [
    {
      step: (n) => [
        ['set_job', { job_id: long(n) }],
        ...names(n, 50).map((dc_id): Command => [
          'update_dc_manager',
          { job_id: long(n), dc_id, manager_id: dc_id },
        ]),
      ],
    },
    FULL,
  ],
  locks: [LOCKS, { status: 429, limit: 100_000 }],
  machines: [
    each('register_node', (n) => ({
      node_id: long(n),
      worker: { queues: names(n), work_types: names(n), capabilities: names(n) },
    })),
    FULL,
  ],
  'idempotency keys': [
    { ...each('pause_queue', () => ({ queue: 'q' })), hasKeys: true },
    { status: 429, limit: 100_000 },
  ],
  sessions: [each('open_session', () => ({})), { status: 429, limit: 10_000 }],
  'training configurations': [
    each('configure_training', (n) => ({
      config: `c${n}`,
      parameters: { list: OBJECTS.list.slice(0, 2000) },
      requires: { capabilities: names(n) },
    })),
    { status: 409, limit: 256 },
  ],
};

test.each(Object.entries(REFUSED))('refuses more %s', async (_, [filling, refusal]) => {
  const node = await CappedNode.start();
  expect(await node.load(filling)).toMatchObject(refusal);
  await node.startsAgain();
});

test.each([
  ['results', RESULTS, 5000],
  ['versions of a job', REWRITES, 5000],
  ['windows of measurements', WINDOWS, 1500],
])('drops the oldest %s', async (_, filling, steps) => {
  const node = await CappedNode.start();
  expect(await node.load({ ...filling, steps })).toBeUndefined();
  await node.startsAgain();
});

test('refuses more than a million waiting items, with a heap of 2 GiB', async () => {
  const node = await CappedNode.start({}, 2048);
  const batches = each('add_work_batch', (n) => ({
    items: times(1000, (at) => ({ work_id: `w${n}.${at}`, queue: `q${n % 20}` })),
  }));
  expect(await node.load({ ...batches, steps: 1000 })).toBeUndefined();
  expect(await node.post('/v1/work', {})).toMatchObject({ status: 429, limit: 1_000_000 });
});

test('drops the oldest events of webhooks', async () => {
  const node = await CappedNode.start({
    WEBHOOK_KEY: 'ab'.repeat(32),
    WEBHOOK_ALLOW: '127.0.0.1',
    WEBHOOK_RETRY: '1m',
  });
  const receiver = await CappedNode.start();
  const hooks = each('put_webhook', (n) => ({
    id: `h${n}`,
    url: `${receiver.url}/missing`,
    format: 'slack',
  }));
  expect(await node.load(hooks)).toMatchObject({ status: 409, limit: 32 });
  const step = (n: number): Command[] => [
    ['add_work', { work_id: long(n), max_attempts: 1 }],
    ['claim_work', { work_id: long(n), node_id: long(n) }],
    ['fail_work', { work_id: long(n), error: ERROR }],
  ];
  expect(await node.load({ step, steps: 2000 })).toBeUndefined();
  expect((await node.get<{ dropped: number }>('/v1/webhooks/h0')).dropped).toBeGreaterThan(0);
  await node.startsAgain();
});

test('refuses more errors of items that it took while they were small', async () => {
  const node = await CappedNode.start();
  await node.load({ ...each('add_work', (n) => ({ work_id: `w${n}` })), steps: 40_000 });
  const step = (n: number): Command[] => [
    ['claim_work', { work_id: `w${n}`, node_id: 'n' }],
    ['fail_work', { work_id: `w${n}`, error: `€${ERROR.slice(1)}`, delay_seconds: 3600 }],
  ];
  expect(await node.load({ step })).toMatchObject(FULL);
  await node.startsAgain();
});

test('refuses more results under rules version 1, until finished items are purged', async () => {
  const node = await CappedNode.startUpgraded();
  await node.load({ step: (n) => [['add_work', { work_id: `r${n}` }]], steps: 5000 });
  const step = (n: number): readonly Command[] => RESULTS.step(n).slice(1);
  expect(await node.load({ step })).toMatchObject(FULL);
  await node.startsAgain();
  await node.do('purge_work', { queue: 'default' });
  await expect.poll(() => node.post('/v1/work', {})).not.toHaveProperty('code');
});

test('refuses more results of workers, until their job is deleted', async () => {
  const node = await CappedNode.start();
  await node.do('create_job', { job_id: 'j' });
  await node.do('register_workflow', { job_id: 'j', workflow_id: 'w' });
  await node.load({
    ...each('register_sub_workflow', (n) => ({ ...PART, worker_id: `n${n}` })),
    steps: 1000,
  });
  const results = each('record_sub_workflow_result', (n) => ({
    ...PART,
    worker_id: `n${n}`,
    result: OBJECTS,
  }));
  expect(await node.load(results)).toMatchObject(FULL);
  await node.startsAgain();
  await node.do('complete_job', { job_id: 'j' });
  await node.do('cleanup_old_jobs', { max_age_seconds: 0 });
  await node.do('add_work', { work_id: 'w' });
});

/** Creates groups and fills each. @returns the first refusal */
async function fillGroups(
  node: CappedNode,
  count: number,
  filling: Filling,
): Promise<object | undefined> {
  for (let n = 0; n < count; n++) {
    const created = await node.load({
      ...each('create_job_raft', () => ({ job_id: `g${n}` })),
      steps: 1,
    });
    const refusal = created ?? (await node.load({ ...filling, group: `job/g${n}` }));
    if (refusal !== undefined) return refusal;
  }
  return undefined;
}

test.each([
  ['large jobs', { ...JOBS, steps: 200 }],
  ['measurements', { ...WINDOWS, steps: 200 }],
])('refuses more groups with %s, until some are destroyed', async (_, filling) => {
  const node = await CappedNode.start({ GROUP_REST: '1s' });
  expect(await fillGroups(node, 10_000, filling)).toMatchObject(FULL);
  await node.startsAgain();
  expect(await node.load({ ...ITEMS, steps: 50 })).toMatchObject(FULL);
  await node.load({ ...each('destroy_job_raft', (n) => ({ job_id: `g${n}` })), steps: 4 });
  await expect.poll(() => node.metric('state_bytes')).toBeLessThan(LIMIT_BYTES);
  await node.do('add_work', { work_id: 'late' });
});

test('takes more resting groups than could be awake together', async () => {
  const node = await CappedNode.start({ GROUP_REST: '1h' });
  await node.createGroups(4000);
  await node.killedDuring(() => Promise.resolve());
  await node.untilGroupsWereOpened(4000);
  await expect.poll(() => node.post('/v1/work', {})).not.toHaveProperty('code');
});

test('drops the oldest versions of jobs in many groups', async () => {
  const node = await CappedNode.start();
  expect(await fillGroups(node, 40, { ...REWRITES, steps: 130 })).toBeUndefined();
  await node.startsAgain();
});

test('reads sealed groups that do not fit together, while it is full', async () => {
  const node = await CappedNode.start();
  for (const job_id of times(8, (n) => `g${n}`)) {
    await node.do('create_job_raft', { job_id });
    expect(await node.load({ ...JOBS, steps: 700, group: `job/${job_id}` })).toBeUndefined();
    await node.do('seal', {}, `job/${job_id}`);
    await expect.poll(() => node.metric('state_bytes')).toBeLessThan(1e6);
  }
  expect(await node.load(ITEMS)).toMatchObject(FULL);
  await Promise.all(times(8, (n) => node.get(`/v1/jobs/j0?group=job/g${n}`)));
  await node.startsAgain();
});

test('refuses large commands that arrive at once', async () => {
  const node = await CappedNode.start();
  const config = { list: times(300_000, () => ({})) };
  const answers = await Promise.all(
    times(40, () => node.post<{ status?: number }>('/v1/work', { config })),
  );
  expect(new Set(answers.map(({ status = 200 }) => status))).toEqual(new Set([200, 429]));
  await node.startsAgain();
});

async function subscribe(node: CappedNode, query: string): Promise<WebSocket> {
  const socket = new WebSocket(`${node.url}/v1/stream?${query}`);
  onTestFinished(() => socket.terminate());
  await once(socket, 'open');
  return socket;
}

test('drops the oldest entries that a subscriber passes over', async () => {
  const node = await CappedNode.start();
  await subscribe(node, 'type=cancel_work');
  const rewrites = each('set_job', () => ({ job_id: 'j', submission: OBJECTS }));
  expect(await node.load({ ...rewrites, steps: 300 })).toBeUndefined();
  await node.startsAgain();
});

test('refuses more numbers of sessions', async () => {
  const node = await CappedNode.start();
  const socket = await subscribe(node, 'after=none&answers=brief');
  const answers: { problem?: object }[] = [];
  socket.on('message', (frame: Buffer) => {
    const message: unknown = JSON.parse(frame.toString());
    if (Array.isArray(message)) answers.push(...(message as object[]));
  });
  const commands = times(1000, () => ({ type: 'open_session' }));
  const opened = await node.post<{ results: { facts: [{ session: number }] }[] }>(
    '/v1/commands/batch',
    { commands },
  );
  for (const {
    facts: [{ session }],
  } of opened.results) {
    answers.length = 0;
    const message = { kind: 'propose', type: 'pause_queue', data: { queue: 'q' }, session };
    socket.send(JSON.stringify(times(1000, (ref) => ({ ...message, ref, seq: ref + 1 }))));
    while (answers.length < 1000) await once(socket, 'message');
    if (answers.some(({ problem }) => problem)) break;
  }
  expect(answers.find(({ problem }) => problem)?.problem).toMatchObject(FULL);
  await node.startsAgain();
});

test('refuses more of everything together', async () => {
  const node = await CappedNode.start();
  await subscribe(node, 'type=cancel_work');
  await node.load({ ...RESULTS, steps: 600 });
  await node.load({ ...WINDOWS, steps: 500 });
  for (const job_id of times(600, (n) => `a${n}`)) {
    const { token } = await node.post('/v1/commands', {
      type: 'assign_job',
      data: { job_id, node_id: 'n' },
    });
    await node.do('complete_job_assignment', { job_id, token, result: TEXT });
  }
  await fillGroups(node, 3, { ...JOBS, steps: 100 });
  expect(await node.load(ITEMS)).toMatchObject(FULL);
  expect(await node.load({ ...LOCKS, hasKeys: true })).toMatchObject(FULL);
  await expect(async () => {
    for (;;) await subscribe(node, 'after=none');
  }).rejects.toThrow('429');
  await node.startsAgain();
});
