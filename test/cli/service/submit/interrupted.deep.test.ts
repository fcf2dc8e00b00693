/** `quorate work add --file -` as a process that is killed in the middle. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { connect } from '../../../../src/client/client.ts';
import { temporaryDirectory } from '../../log/written-directory.ts';
import { listening, PROGRAM, start } from '../../started-node.ts';

const ROWS = 10_000;
/** Rows without ids, each of them twice. */
const INPUT = Array.from({ length: ROWS }, (_, row) => `{"config":{"n":${row >> 1}}}\n`).join('');

test('a killed command is repeated without duplicates', async () => {
  const client = connect(await listening(start(await temporaryDirectory())));
  const submit = () => {
    const words = [PROGRAM, 'work', 'add', '--file', '-', '-o', 'json', '--url', client.url];
    const child = spawn(process.execPath, words, { stdio: ['pipe', 'pipe', 'ignore'] });
    child.stdin.end(INPUT);
    return child;
  };
  const first = submit();
  const [held] = await client.work.claim({ node_id: 'n', wait_seconds: 60 });
  first.kill('SIGKILL');
  await once(first, 'exit');
  await client.work.complete({ work_id: String(held?.work_id), token: Number(held?.token) });

  const { added, existed } = JSON.parse(await text(submit().stdout)) as Record<string, number>;
  expect(Math.min(Number(added), Number(existed))).toBeGreaterThan(0);
  const counts = new Map<unknown, number>();
  for await (const { config } of client.work.each({}, { limit: 1000 }))
    counts.set(config['n'], (counts.get(config['n']) ?? 0) + 1);
  expect([counts.size, new Set(counts.values())]).toEqual([ROWS / 2, new Set([2])]);
});
