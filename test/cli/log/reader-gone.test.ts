/** Nobody reads what a command prints any more: `| head`, a pager that was left, a full disk. */
import { PassThrough, Writable } from 'node:stream';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { LogOutput } from '../../../src/cli/node/log-output.ts';
import { run } from '../../../src/cli/program.ts';
import { readNodeFile } from '../../../src/log/store/node-file.ts';
import { until } from '../../support/condition.ts';
import { launchNode } from '../../support/processes/fixtures.ts';
import { temporaryDirectory, writtenDirectory } from './written-directory.ts';

test('a node of a cluster starts, serves and stops without anybody who reads what it prints', async () => {
  const directory = join(await temporaryDirectory(), 'data');
  const node = launchNode({
    directory,
    settings: { RAFT_PORT: '0', PEERS: 'node-2@127.0.0.1:1:1' },
  });
  node.child.stdout?.destroy();
  node.child.stderr?.destroy();
  const { url } = await until('it listens', async () => (await readNodeFile(directory)) ?? false);
  const answers = (): Promise<boolean> =>
    fetch(`${url}/health`).then(
      ({ status }) => status === 200,
      () => false,
    );
  await until('it answers', answers);
  expect((await node.stop()).code).toBe(0);
});

test.each([
  ['EPIPE', 0],
  ['ENOSPC', 74],
])('a command that prints a result ends at once at %s, with %i', async (code, expected) => {
  const { directory } = await writtenDirectory(20);
  const stdout = new Writable({
    write: (_chunk, _encoding, done) => done(Object.assign(new Error(code), { code })),
  });
  const exits: unknown[] = [];
  const exit = (how?: number): void => void exits.push(how);
  const streams = { stdout, stderr: new PassThrough().resume(), env: {}, exit };
  await run(['log', 'stat', '--data-dir', directory], streams);
  await until('it asks for the end of the process', () => exits.length > 0);
  expect(exits[0]).toBe(expected);
});

test('log lines for a slow reader are left out beyond a limit, and counted', () => {
  const stream = new PassThrough({ highWaterMark: 1 });
  const output = new LogOutput(stream, { waitingBytesMax: 20, form: (line) => `> ${line}` });
  for (let line = 1; line <= 9; line += 1) output.write(`line ${line} 0123456789\n`);
  const first = String(stream.read());
  expect(first).toMatch(/^> line 1 /);
  while (stream.read() !== null);
  output.write('after\n');
  expect(String(stream.read())).toMatch(/"lines":\d,"msg":"log_lines_left_out"\}\n> after\n$/);
});
