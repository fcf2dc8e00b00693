/** Lists with `--watch`, as processes. */
import { expect, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import { serveScript } from '../../client/scripted-stream.ts';
import { serveUpgradedNode } from '../../client/served.ts';
import { until } from '../../support/condition.ts';
import { run } from '../../support/processes/running-command.ts';
import { quorate } from '../command.ts';

const cells = (out: string) =>
  out
    .trimEnd()
    .split('\n')
    .map((line) => line.trim().split(/ +/).slice(1, 3).join(' '));

test('a table has the rows and then each change, and names where to go on', async () => {
  const { url } = await serveUpgradedNode();
  const { work } = connect(url);
  await work.add({ work_id: 'w1' });
  const words = ['work', 'list', '--status', 'pending,claimed', '--watch', '--url', url];
  const first = run(...words);
  await until('it watches', () => first.err().includes('Watching for changes'));
  await work.add({ work_id: 'w2', queue: 'wider-than-its-column' });
  await work.claim({ node_id: 'n1', work_id: 'w2' });
  await work.cancel('w1');
  await until('the removal is printed', () => first.out().includes('removed'));
  first.child.kill('SIGINT');
  expect(await first.ended).toBe(0);
  expect(cells(first.out())).toEqual([
    'CHANGE WORK',
    'listed w1',
    'added w2',
    'changed w2',
    'removed w1',
  ]);
  expect(first.out()).not.toContain('PROGRESS');

  const { index } = await work.add({ work_id: 'w3' });
  const resume = /--after \d+ --history \S+/.exec(first.err())![0].split(' ');
  const second = run(...words, ...resume, '-o', 'json');
  await until('it is synced', () => second.out().includes(`"synced","index":${index},`));
  const lines = second.out().trimEnd().split('\n');
  const changes = lines.map((line) => JSON.parse(line) as { kind: string });
  expect(changes.filter(({ kind }) => kind !== 'synced')).toMatchObject([
    { kind: 'put', key: 'w3', index, row: { status: 'pending' } },
  ]);

  second.child.stdout!.destroy();
  await work.add({ work_id: 'w4' });
  expect([await second.ended, second.err()]).toEqual([0, '']);
});

test('a reset is visible, and text from the node stays text', async () => {
  const reset = { kind: 'reset', reason: 'trimmed', detail: 'the log was \u001B[2Jtrimmed' };
  const frame = { kind: 'changes', items: [reset, { kind: 'synced', index: 9 }] };
  const { url } = await serveScript([[frame]], { '/v1/locks': { items: [], cursor: null } });
  const watching = run('locks', 'list', '--watch', '--after', '1', '--url', url);
  await until(
    'it watches',
    () => watching.err().includes('No rows yet. Watching') && watching.out() !== '',
  );
  expect(watching.out()).toMatch(/^Starting over.*the log was .*trimmed\n$/);
  expect(watching.out()).not.toContain('\u001B');
});

test.each([
  ['sealed', 409, 0],
  ['not-found', 404, 1],
])('a watch whose group ends with %s does not offer to go on', async (code, status, exit) => {
  const problem = { code, status, title: 'Ended', detail: 'the group has ended' };
  const frames = [
    { kind: 'changes', items: [{ kind: 'synced', index: 9 }] },
    { kind: 'error', problem },
  ];
  const { url } = await serveScript([frames], { '/v1/jobs': { items: [], cursor: null } });
  const watching = run('jobs', 'list', '--watch', '--url', url);
  expect(await watching.ended).toBe(exit);
  expect(watching.err()).toMatch(/Ctrl-C stops\.\n[^\n]*the group has ended\.?\n$/);
});

test.each([
  ['work list --watch --at 5', 2, 'write --watch --after INDEX'],
  ['nodes --watch --limit 5', 2, 'a watch has all rows'],
  ['queues list --after 5', 2, 'add --watch'],
  ['assignments --watch --history abc', 2, '--after INDEX'],
  ['jobs managers --watch --after soon', 2, 'or head'],
  ['jobs stats j1 --watch', 3, '127.0.0.1:9'],
])('%s is refused', async (line, exit, reason) => {
  const ended = await quorate([...line.split(' '), '--url', 'http://127.0.0.1:9']);
  expect(ended).toEqual({ exit, out: '', err: expect.stringContaining(reason) });
});
