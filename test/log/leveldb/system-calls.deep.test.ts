/** The store under strace: the order of its flushes, and reads that the kernel refuses. */
import { execFileSync } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { LevelStore } from '../../../src/log/leveldb/level-store.ts';
import { lacks } from '../../support/processes/machine-permits.ts';
import { temporaryDirectory } from '../../support/log/fixtures.ts';

const PROGRAM = [process.execPath, '--import', 'tsx', join(import.meta.dirname, 'traced-store.ts')];

async function traced(options: readonly string[], words: readonly string[]) {
  const file = join(await temporaryDirectory(), 'trace');
  const all = ['-f', '--seccomp-bpf', '-y', '-o', file, ...options, ...PROGRAM, ...words];
  const output = execFileSync('strace', all, { encoding: 'utf8' });
  return { output, calls: (await readFile(file, 'utf8')).split('\n') };
}

describe.skipIf(lacks('strace'))('under strace', () => {
  test('a new log file is in a synced directory before it acknowledges, and removals are synced piece by piece', async () => {
    const folder = await temporaryDirectory();
    const directory = join(folder, 'data', 'log');
    const { calls } = await traced(
      ['-e', 'trace=openat,fsync,fdatasync,write'],
      ['write', directory],
    );
    const isAcknowledgement = (call: string): boolean => call.includes('"acknowledged');
    const early = calls.slice(0, calls.findIndex(isAcknowledgement));
    for (const parent of [folder, join(folder, 'data')])
      expect(early.filter((call) => call.includes('fsync(')).join()).toContain(`${parent}>`);
    const created = calls.flatMap((call, at) => (/\.log", .*O_CREAT/.test(call) ? [at] : []));
    expect(created).toHaveLength(2);
    for (const at of created) {
      const later = calls.slice(at);
      const flushed = later.findIndex((call) => /fdatasync\(.*\.log>/.test(call));
      const between = later.slice(flushed, later.findIndex(isAcknowledgement));
      expect(between.filter((call) => call.includes('fsync(')).join()).toContain(`${directory}>`);
    }
    const removals = calls
      .slice(calls.findLastIndex(isAcknowledgement))
      .flatMap((call) => /(write|fdatasync)\(\d+<[^>]*\.log>/.exec(call)?.[1] ?? []);
    expect(removals.join(' ')).toMatch(/^((write )+fdatasync ?){3}$/);
  });

  test.each([
    ['CURRENT', 'EIO'],
    ['.', 'EIO'],
    ['000003.log', 'EUCLEAN'],
  ])('a scan that cannot read %s (%s) reports damage', async (name, code) => {
    const directory = await temporaryDirectory();
    await (await LevelStore.open(directory)).close();
    const path = join(directory, name);
    const reads = 'read,pread64,getdents64';
    const options = ['-P', path, '-e', `trace=${reads}`, '-e', `inject=${reads}:error=${code}`];
    const { output } = await traced(options, ['scan', directory]);
    expect(output).toMatch(/^damaged: /);
    expect(output).toContain(`the disk cannot read it (${code})`);
  });
});
