/** Which directories a node takes for copies: those it copied, and none that it only moved. */
import { cp, link, mkdir, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeEach, expect, test } from 'vitest';
import { recordLocation, originOf } from '../../../src/log/recovery/copy-detector.ts';
import { temporaryDirectory } from '../../support/log/fixtures.ts';

const storeId = 'store-1';
let folder: string;
let directory: string;

beforeEach(async () => {
  folder = await temporaryDirectory();
  directory = join(folder, 'data');
  await mkdir(join(directory, 'log'), { recursive: true });
  await recordLocation({ directory, storeId });
});

test('where it was marked a store is at home, also when its directory is renamed', async () => {
  expect(await originOf({ directory, storeId })).toBe('here');
  const renamed = join(folder, 'renamed');
  await rename(directory, renamed);
  expect(await originOf({ directory: renamed, storeId })).toBe('here');
});

test('a copy is noticed, also in the place of the original, until it is marked', async () => {
  const copy = join(folder, 'copy');
  await cp(directory, copy, { recursive: true, preserveTimestamps: true });
  await rm(directory, { recursive: true });
  await cp(copy, directory, { recursive: true, preserveTimestamps: true });
  expect(await originOf({ directory, storeId })).toBe('copied');
  await recordLocation({ directory, storeId });
  expect(await originOf({ directory, storeId })).toBe('here');
});

test('a copy made of hard links is noticed', async () => {
  const copy = join(folder, 'copy');
  await mkdir(join(copy, 'log'), { recursive: true });
  await link(join(directory, 'place'), join(copy, 'place'));
  expect(await originOf({ directory: copy, storeId })).toBe('copied');
});

test('nothing is said of another store, or by a directory of an older build', async () => {
  const copy = join(folder, 'copy');
  await cp(directory, copy, { recursive: true });
  expect(await originOf({ directory: copy, storeId: 'store-2' })).toBe('unmarked');
  await rm(join(copy, 'place'));
  expect(await originOf({ directory: copy, storeId })).toBe('unmarked');
});
