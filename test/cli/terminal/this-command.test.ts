/** The command that `quorate` prints for running it again from another terminal. */
import { mkdir, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { shellQuote, resolveCommand } from '../../../src/cli/terminal/this-command.ts';
import { PROGRAM } from '../../support/processes/quorate-command.ts';
import { temporaryDirectory } from '../log/written-directory.ts';

describe('this command is', () => {
  test('its name where a shell finds this very program', async () => {
    const folder = await temporaryDirectory();
    await symlink(PROGRAM, join(folder, 'quorate'));
    expect(resolveCommand({ path: `/bin:${folder}`, folder, program: PROGRAM })).toBe('quorate');
  });

  test('npx with its name only where the project has this very program', async () => {
    const folder = await temporaryDirectory();
    await mkdir(join(folder, 'node_modules', '.bin'), { recursive: true });
    const there = { path: join(folder, 'node_modules', '.bin'), folder, program: PROGRAM };
    expect(resolveCommand(there)).toMatch(/^node \S+main\.js$/);
    await symlink(PROGRAM, join(folder, 'node_modules', '.bin', 'quorate'));
    expect(resolveCommand(there)).toBe('npx quorate');
  });

  test('its file, from the folder in which it was started', () => {
    const program = '/opt/my tools/dist/cli/main.js';
    const from = (folder: string): string => resolveCommand({ path: '', folder, program });
    expect(from('/opt/my tools')).toBe('node dist/cli/main.js');
    expect(from('/srv/some/where/else')).toBe("node '/opt/my tools/dist/cli/main.js'");
    const source = { path: '', folder: '/opt/tools', program: '/opt/tools/src/cli/main.ts' };
    expect(resolveCommand(source)).toBe('node --import tsx src/cli/main.ts');
  });
});

test('words are quoted for a shell where they need it', () => {
  expect(['--port', 'a b', "it's", ''].map(shellQuote)).toEqual([
    '--port',
    "'a b'",
    String.raw`'it'\''s'`,
    "''",
  ]);
});
