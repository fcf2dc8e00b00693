/** `quorate work add --file -` as a process that is killed in the middle. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { connect } from '../../../../src/client/client.ts';
import { BATCH_MAX } from '../../../../src/projections/work-queue/items/work-item.ts';
import { startNode } from '../../../support/processes/fixtures.ts';
import { temporaryDirectory } from '../../log/written-directory.ts';
import { PROGRAM } from '../../../support/processes/quorate-command.ts';

const ROWS = 10_000;
/** Rows without ids, each of them twice. */
const INPUT = Array.from({ length: ROWS }, (_, row) => `{"config":{"n":${row >> 1}}}\n`).join('');

/** Passes requests on to a node, but withholds the response to the first batch that adds items. */
async function startStallingProxy(node: string): Promise<string> {
  const server = createServer((incoming, response) => {
    const { url = '', method, headers } = incoming;
    const onward = request(node + url, { method, headers, agent: false }, (answer) => {
      if (url === '/v1/work/batch') answer.resume();
      else answer.pipe(response.writeHead(answer.statusCode!, answer.headers));
    });
    incoming.pipe(onward).on('error', () => response.destroy());
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test('a killed command is repeated without duplicates', async () => {
  const node = await startNode({ directory: await temporaryDirectory() });
  const client = connect(node.url);
  const submit = (url = client.url) => {
    const words = [PROGRAM, 'work', 'add', '--file', '-', '-o', 'json', '--url', url];
    const child = spawn(process.execPath, words, { stdio: ['pipe', 'pipe', 'ignore'] });
    child.stdin.end(INPUT);
    return child;
  };
  const first = submit(await startStallingProxy(client.url));
  const [held] = await client.work.claim({ node_id: 'n', wait_seconds: 60 });
  first.kill('SIGKILL');
  await once(first, 'exit');
  await client.work.complete({ work_id: String(held?.work_id), token: Number(held?.token) });

  const { added, existed } = JSON.parse(await text(submit().stdout)) as Record<string, number>;
  expect([existed, added]).toEqual([BATCH_MAX, ROWS - BATCH_MAX]);
  const counts = new Map<unknown, number>();
  for await (const { config } of client.work.each({}, { limit: 1000 }))
    counts.set(config['n'], (counts.get(config['n']) ?? 0) + 1);
  expect([counts.size, new Set(counts.values())]).toEqual([ROWS / 2, new Set([2])]);
});
