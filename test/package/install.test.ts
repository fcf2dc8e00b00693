/** The package as its users install it: in an empty folder, from a packed file and from a clone. */
import { execFile } from 'node:child_process';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { temporaryFolder } from '../support/folder.ts';
import { NodeProcess } from '../support/processes/node-process.ts';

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

async function packed(): Promise<string> {
  const folder = await temporaryFolder();
  const { stdout } = await execute('npm', ['pack', '--silent', '--pack-destination', folder], {
    cwd: PROJECT,
  });
  return join(folder, stdout.trim().split('\n').at(-1) ?? '');
}

async function cloned(): Promise<string> {
  const folder = join(await temporaryFolder(), 'quorate');
  await execute('git', ['clone', '--quiet', '--no-hardlinks', PROJECT, folder]);
  return `git+file://${folder}`;
}

test.each([
  ['a packed file', packed],
  ['a fresh clone', cloned],
])('%s gives a command and a typed client', async (_, prepare) => {
  const source = await prepare();
  const folder = join(await temporaryFolder(), 'fleet');
  await mkdir(folder);
  await writeFile(join(folder, 'package.json'), JSON.stringify(MANIFEST));
  await execute('npm', ['install', '--no-audit', '--no-fund', source], { cwd: folder });

  const command = join(folder, 'node_modules', '.bin', 'quorate');
  const { stdout: help } = await execute(command, ['--help']);
  expect(help).toContain('worker');

  const project = join(folder, 'node_modules', 'quorate');
  const node = await NodeProcess.start({ directory: join(folder, 'data'), project });
  await writeFile(join(folder, 'program.ts'), PROGRAM);
  await writeFile(join(folder, 'tsconfig.json'), JSON.stringify(TYPES));
  await execute(join(PROJECT, 'node_modules', '.bin', 'tsc'), ['-p', folder]);
  const env = { PATH: process.env['PATH'], QUORATE_URL: node.url };
  const { stdout } = await execute(process.execPath, ['program.js'], { cwd: folder, env });
  expect(stdout).toBe('pending exists');
});
