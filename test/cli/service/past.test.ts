import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { type Client, connect, type PastProgress } from '../../../src/client/client.ts';
import { type RunningNode, startNode } from '../../support/api/running-node.ts';
import { quorate } from '../command.ts';

let node: RunningNode;
let client: Client;
let env: NodeJS.ProcessEnv;
let then: number;

beforeAll(async () => {
  node = await startNode();
  env = { QUORATE_URL: await node.server.listen({ host: '127.0.0.1', port: 0 }) };
  client = connect(String(env['QUORATE_URL']), { environment: { fetch } });
  await quorate(['upgrade', 'finish'], env);
  await client.work.add({ work_id: 'w1' });
  await client.propose('register_node', { node_id: 'gpu-1' });
  then = (await client.locks.acquire('door', { owner: 'ann' })).index;
  await client.work.cancel('w1', 'wrong\u001B[2J data');
  await client.nodes.drain('gpu-1');
  await client.work.add({ work_id: 'w2' });
});
afterAll(() => node.stop());

async function commandsIn(words: readonly string[]): Promise<(readonly string[])[]> {
  const { out } = await quorate([...words, '--help']);
  const names = out.split('Commands:\n')[1]?.match(/^ {2}(?!help|quorate)[a-z-]+/gm);
  if (names === undefined) return out.includes('--at <when>') ? [words] : [];
  const found = [];
  for (const name of names ?? []) found.push(...(await commandsIn([...words, name.trim()])));
  return found;
}

test('every command with --at reads only routes that have a past', async () => {
  const families = ['work', 'queues', 'locks', 'assignments', 'nodes', 'jobs', 'groups'];
  const commands = [];
  for (const one of [...families, 'training', 'webhooks'])
    commands.push(...(await commandsIn([one])));
  expect(commands.length).toBeGreaterThan(15);
  for (const words of commands) {
    const { out: help } = await quorate([...words, '--help']);
    const ids = (help.split('\n')[0]?.match(/<[^>]+>/g) ?? []).map(() => 'none');
    const { out, err } = await quorate([...words, ...ids, '--at', String(then)], env);
    expect(out, words.join(' ')).toContain(`As of entry ${then} of main, 20`);
    // A lock that nobody has used is free, and a job may be measured without being submitted.
    const isUnknown = ids.length > 0 && !/^(?:locks|jobs stats)/.test(words.join(' '));
    expect(err, words.join(' ')).toMatch(isUnknown ? /there is no/ : /^$/);
  }
});

test('commands that write have no --at', async () => {
  expect(await quorate(['work', 'cancel', 'w2', '--at', '1'], env)).toMatchObject({ exit: 2 });
  const options = { at: 1 } as object;
  await expect(client.work.cancel('w2', '', options)).rejects.toThrow('no such option');
});

test('a command with several reads shows one state', async () => {
  const { out } = await quorate(['nodes', 'show', 'gpu-1', '--at', String(then)], env);
  expect(out).toContain('registered');
  expect(out).not.toContain('drained');
});

test('JSON stays plain, and the notice goes to stderr', async () => {
  const { out, err } = await quorate(['work', 'list', '--at', String(then), '-o', 'json'], env);
  expect(JSON.parse(out)).toMatchObject([{ work_id: 'w1', status: 'pending' }]);
  expect(err).toContain(`As of entry ${then}`);
});

test('--at takes times', async () => {
  expect((await quorate(['locks', 'list', '--at', '2h'], env)).out).toMatch(/2 h ago[^]*are free/);
  expect((await quorate(['locks', 'list', '--at', 'now'], env)).out).toContain('ann');
  expect(await quorate(['locks', 'list', '--at', 'lunch'], env)).toMatchObject({ exit: 2 });
});

test('diff shows old and new values, without control characters', async () => {
  const { out, exit } = await quorate(['diff', '--from', String(then)], env);
  expect(exit).toBe(0);
  expect(out).toMatch(/~ work w1\n +status +pending -> cancelled/);
  expect(out).toContain('+ work w2  status=pending');
  expect(out).toContain('wrong');
  expect(out).not.toContain('\u001B');
  const same = await quorate(['diff', '--from', '1', '--to', '1'], env);
  expect(same.out).toContain('nothing differs');
});

test('the client iterates over all pages of a diff', async () => {
  const keys = [];
  for await (const { key } of client.past.changes({ from: 0, table: 'work' }, { limit: 1 }))
    keys.push(key);
  expect(keys).toEqual(['w1', 'w2']);
});

/** Answers the next reads as a node does that is still folding. */
function notReady(times: number): void {
  const progress = { phase: 'folding', done: 1000, total: 5000 };
  const problem = { status: 503, code: 'past-not-ready', detail: 'not yet', progress } as const;
  const result = { kind: 'problem', problem: { ...problem, type: '', title: '' } } as const;
  const read = vi.spyOn(node.node.past!, 'read');
  for (let time = 0; time < times; time++) read.mockResolvedValueOnce(result);
}

test('client and command keep asking, and report progress', async () => {
  const seen: PastProgress[] = [];
  notReady(3);
  const item = await client.work.get('w1', { at: then, onProgress: (one) => seen.push(one) });
  expect([item?.status, seen.length]).toEqual(['pending', 3]);
  notReady(2);
  expect(await quorate(['work', 'list', '--at', '1'], env)).toMatchObject({
    exit: 0,
    err: 'rebuilding the past: replaying, 1 000 of 5 000 entries\n',
  });
  notReady(1);
  const once = client.work.get('w1', { atTime: new Date(), retry: false });
  await expect(once).rejects.toMatchObject({ code: 'past-not-ready' });
});
