/** The commands that a started node or cluster suggests work when they are copied into a shell. */
import { execFile } from 'node:child_process';
import { mkdir, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, test } from 'vitest';
import { quoted, thisCommand } from '../../../src/cli/terminal/this-command.ts';
import { until } from '../../support/condition.ts';
import { PROGRAM, run } from '../started-node.ts';
import { temporaryDirectory } from '../log/written-directory.ts';

const inShell = promisify(execFile);

/** Runs each suggested line, in their order. @returns what they printed */
async function copied(printed: string): Promise<string> {
  let said = '';
  for (const [, line = ''] of printed.matchAll(/^ {2}(?=\S+ .*(?:127\.0\.0\.1|-9))(.*)$/gm)) {
    const { stdout } = await inShell('sh', ['-e', '-c', line]);
    said += `${stdout}\n`;
  }
  return said;
}

test('the tips of a node', async () => {
  const node = run('start', '--data-dir', await temporaryDirectory(), '--p2p-port', '0');
  await until(`the tips are printed; it says ${node.err()}`, () => /Ctrl-C/.test(node.err()));
  expect(node.err()).not.toMatch(/npx/);
  const said = await copied(node.err());
  expect(said).toMatch(/^position +entry/m);
  expect(said).toMatch(/"outcome":"applied"/);
  expect(said).toMatch(/digest/);
});

test('the tips of a cluster, the last of which reads after the leader was killed', async () => {
  const ports = ['--port', '0', '--raft-port', '0'];
  const cluster = run('cluster', '--dir', await temporaryDirectory(), ...ports);
  await until(`the tips are printed; it says ${cluster.err()}`, () => /Ctrl-C/.test(cluster.out()));
  const said = await copied(cluster.out());
  expect(said).toMatch(/^node +node-\d, follower/m);
  expect(said).toMatch(/^w1 is pending$/m);
  expect(said).toMatch(/^work +w1$/m);
  expect(cluster.err()).toMatch(/start it again: node \S+main\.js start --node-id/);
  cluster.child.kill('SIGTERM');
  await cluster.ended;
});

describe('this command is', () => {
  test('its name where a shell finds this very program', async () => {
    const folder = await temporaryDirectory();
    await symlink(PROGRAM, join(folder, 'quorate'));
    expect(thisCommand({ path: `/bin:${folder}`, folder, program: PROGRAM })).toBe('quorate');
  });

  test('npx with its name only where the project has this very program', async () => {
    const folder = await temporaryDirectory();
    await mkdir(join(folder, 'node_modules', '.bin'), { recursive: true });
    const there = { path: join(folder, 'node_modules', '.bin'), folder, program: PROGRAM };
    expect(thisCommand(there)).toMatch(/^node \S+main\.js$/);
    await symlink(PROGRAM, join(folder, 'node_modules', '.bin', 'quorate'));
    expect(thisCommand(there)).toBe('npx quorate');
  });

  test('its file, from the folder in which it was started', () => {
    const program = '/opt/my tools/dist/cli/main.js';
    const from = (folder: string): string => thisCommand({ path: '', folder, program });
    expect(from('/opt/my tools')).toBe('node dist/cli/main.js');
    expect(from('/srv/some/where/else')).toBe("node '/opt/my tools/dist/cli/main.js'");
    const source = { path: '', folder: '/opt/tools', program: '/opt/tools/src/cli/main.ts' };
    expect(thisCommand(source)).toBe('node --import tsx src/cli/main.ts');
  });
});

test('words are quoted for a shell where they need it', () => {
  expect(['--port', 'a b', "it's", ''].map(quoted)).toEqual([
    '--port',
    "'a b'",
    String.raw`'it'\''s'`,
    "''",
  ]);
});
