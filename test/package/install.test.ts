/** The package as its users install it: in an empty folder, from a packed file and from a clone. */
import { execFile } from 'node:child_process';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { temporaryFolder } from '../support/folder.ts';
import { startNode } from '../support/processes/fixtures.ts';
import { programIn } from '../support/processes/quorate-command.ts';

const PROJECT = join(import.meta.dirname, '..', '..');
const execute = promisify(execFile);

const MANIFEST = { name: 'fleet', private: true, type: 'module' };

const PROGRAM = `
import { connect, QuorateError, type WorkItem } from 'quorate';

const quorate = connect(process.env['QUORATE_URL'] ?? '');
const { work_id } = await quorate.work.add({ config: { steps: 3 } });
const item: WorkItem | undefined = await quorate.work.get(work_id);
// @ts-expect-error An id is a text.
export const mistyped = (): unknown => quorate.work.get(1);
const refused: unknown = await quorate.work.add({ work_id }).catch((error: unknown) => error);
process.stdout.write(\`\${item?.status} \${refused instanceof QuorateError && refused.code}\`);
`;

/** As strict as a user's project may be: the package's own declarations are checked, too. */
const TYPES = {
  compilerOptions: {
    module: 'nodenext',
    target: 'es2022',
    strict: true,
    skipLibCheck: false,
    types: ['node'],
    typeRoots: [join(PROJECT, 'node_modules', '@types')],
  },
  files: ['program.ts'],
};

/** The installation that npm runs inside a clone inherits these settings too. */
const NPM_ENV = {
  ...process.env,
  npm_config_prefer_offline: 'true',
  npm_config_audit: 'false',
  npm_config_fund: 'false',
  npm_config_update_notifier: 'false',
};

/** Packs the build that all deep tests use. The installation from a clone tests the script that builds. */
async function packed(): Promise<string> {
  const folder = await temporaryFolder();
  const words = ['pack', '--silent', '--ignore-scripts', '--pack-destination', folder];
  const { stdout } = await execute('npm', words, { cwd: PROJECT, env: NPM_ENV });
  return join(folder, stdout.trim().split('\n').at(-1) ?? '');
}

/** npm makes the clone itself, so only committed files count. */
function cloned(): Promise<string> {
  return Promise.resolve(`git+file://${PROJECT}`);
}

test.each([
  ['a packed file', packed],
  ['a fresh clone', cloned],
])('%s gives a command and a typed client', async (_, prepare) => {
  const source = await prepare();
  const folder = join(await temporaryFolder(), 'fleet');
  await mkdir(folder);
  await writeFile(join(folder, 'package.json'), JSON.stringify(MANIFEST));
  await execute('npm', ['install', source], { cwd: folder, env: NPM_ENV });

  const command = join(folder, 'node_modules', '.bin', 'quorate');
  const { stdout: help } = await execute(command, ['--help']);
  expect(help).toContain('worker');

  const program = programIn(join(folder, 'node_modules', 'quorate'));
  const node = await startNode({ directory: join(folder, 'data'), program });
  await writeFile(join(folder, 'program.ts'), PROGRAM);
  await writeFile(join(folder, 'tsconfig.json'), JSON.stringify(TYPES));
  await execute(join(PROJECT, 'node_modules', '.bin', 'tsc'), ['-p', folder]);
  const env = { PATH: process.env['PATH'], QUORATE_URL: node.url };
  const { stdout } = await execute(process.execPath, ['program.js'], { cwd: folder, env });
  expect(stdout).toBe('pending exists');
});
