import { mkdtemp, rename, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { WatchedFile } from '../../src/config/watched-file.ts';
import { Timers } from '../api/timers.ts';
import { until } from '../support/condition.ts';

let directory: string;
let path: string;
let told: string[];
let timers: Timers;
let file: WatchedFile;
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'quorate-watched-'));
  path = join(directory, 'tokens.json');
  told = [];
  timers = new Timers();
  file = new WatchedFile({
    path,
    clock: timers.clock,
    onChange: (text) => told.push(text),
    onMissing: () => told.push('missing'),
  });
});
afterEach(async () => {
  file.stop();
  await rm(directory, { recursive: true });
});

async function tells(expected: readonly string[]): Promise<void> {
  await until(expected.join(), () => {
    timers.pass(1_000);
    return told.length >= expected.length;
  });
  expect(told).toEqual(expected);
}

test('a file is read at the start, and again after each change, also when another takes its place', async () => {
  await writeFile(path, 'one');
  expect(await file.start()).toBe('one');
  await writeFile(path, 'two and more');
  await tells(['two and more']);
  await writeFile(`${path}.new`, 'six and more');
  await rename(`${path}.new`, path);
  await tells(['two and more', 'six and more']);
});

test('a file that is gone is told once, and read when it is back', async () => {
  await writeFile(path, 'one');
  await file.start();
  await rm(path);
  await tells(['missing']);
  for (let times = 0; times < 5; times++) timers.pass(1_000);
  await writeFile(path, 'one');
  await tells(['missing', 'one']);
});

test('a file that is not there at the start is a fault', async () => {
  await expect(file.start()).rejects.toThrow('ENOENT');
});
