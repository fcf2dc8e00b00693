/** The examples of docs/command-line.md work, in their order, on a new node. */
import { execFile } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { startNode } from '../support/api/running-node.ts';
import { quorate } from './command.ts';

const PAGE = join(import.meta.dirname, '..', '..', 'docs', 'command-line.md');
const inShell = promisify(execFile);

/** The words of a line, as a shell reads them. */
async function wordsOf(line: string): Promise<readonly string[]> {
  const script = `quorate() { printf '%s\\0' "$@"; }; ${line}`;
  const { stdout } = await inShell('sh', ['-c', script]);
  return stdout.split('\0').slice(0, -1);
}

test('every example succeeds', async () => {
  const node = await startNode();
  const url = await node.server.listen({ host: '127.0.0.1', port: 0 });
  // Jobs came with the rules version that this puts in force.
  await quorate(['upgrade', 'finish'], { QUORATE_URL: url });
  const blocks = (await readFile(PAGE, 'utf8')).matchAll(/^```shell\n([^]*?)^```$/gm);
  const lines = [...blocks].flatMap(([, block = '']) => block.match(/^quorate .*$/gm) ?? []);
  expect(lines.length).toBeGreaterThan(10);
  // The token that the command before printed.
  let token = '';
  for (const line of lines) {
    const words = await wordsOf(line.replace('TOKEN', token));
    const ended = await quorate(words, { QUORATE_URL: url });
    expect({ line, ...ended }).toMatchObject({ line, exit: 0, err: '' });
    token = /fencing token (\d+)|^w1 +(\d+)/m.exec(ended.out)?.slice(1).join('') ?? token;
  }
  await node.stop();
});
