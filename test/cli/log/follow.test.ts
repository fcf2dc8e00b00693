/** `quorate log follow` as a process: what it prints, and where the next run goes on. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type RunningNode, startNode } from '../../support/api/running-node.ts';
import { until } from '../../support/condition.ts';
import { quorate } from '../command.ts';
import { runWith, type Started } from '../../support/processes/running-command.ts';
import { temporaryDirectory } from './written-directory.ts';

let node: RunningNode;
let url: string;

beforeAll(async () => {
  node = await startNode();
  url = await node.server.listen({ host: '127.0.0.1', port: 0 });
});
afterAll(() => node.stop());

function follow(...words: readonly string[]): Started {
  return runWith({ QUORATE_URL: url }, 'log', 'follow', ...words);
}

const subjects = (out: string): readonly unknown[] =>
  out
    .trim()
    .split('\n')
    .map((line) => (JSON.parse(line) as { readonly subject: unknown }).subject);

test('entries of the wanted types are printed, and the next run goes on behind them', async () => {
  const bookmark = join(await temporaryDirectory(), 'seen');
  const words = ['--type', '*_work', '--after', '0', '--bookmark', bookmark, '-o', 'ndjson'];
  await quorate(['work', 'add', 'one', '--url', url]);
  await quorate(['locks', 'acquire', 'gate', '--owner', 'ann', '--url', url]);
  const first = follow(...words);
  await until('the old entry is printed', () => first.out().includes('one'));
  await quorate(['work', 'add', 'two', '--url', url]);
  await until('the new entry is printed', () => first.out().includes('two'));
  first.child.kill('SIGTERM');
  expect(await first.ended).toBe(0);
  expect(subjects(first.out())).toEqual(['one', 'two']);
  expect(await readFile(bookmark, 'utf8')).toMatch(/^\d+ \S+\n$/);
  await quorate(['work', 'add', 'three', '--url', url]);
  const second = follow(...words);
  await until('the next entry is printed', () => second.out().includes('three'));
  expect(subjects(second.out())).toEqual(['three']);
});

test('where no node answers, it ends at once', async () => {
  const words = ['log', 'follow', '--url', 'http://127.0.0.1:9'];
  expect(await quorate(words)).toMatchObject({ exit: 3, out: '' });
});
