/** The examples of docs/client.md compile as a user would write them. */
import { execFile } from 'node:child_process';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { temporaryFolder } from '../support/folder.ts';

const PROJECT = join(import.meta.dirname, '..', '..');
const MODULES = join(PROJECT, 'node_modules');
const CONNECTED = `import { connect } from 'quorate';\nconst quorate = connect('http://127.0.0.1:8770');\n`;

test('the examples of the page on the client compile', async () => {
  const page = await readFile(join(PROJECT, 'docs', 'client.md'), 'utf8');
  const examples = [...page.matchAll(/^```ts\n([^]*?)^```$/gm)].map(([, code = '']) => code);
  expect(examples.length).toBeGreaterThan(4);
  const folder = await temporaryFolder();
  const files = examples.map((_, place) => `example-${place}.ts`);
  for (const [place, code] of examples.entries()) {
    const text = code.includes('const quorate') ? code : `${CONNECTED}${code}`;
    await writeFile(join(folder, files[place]!), text);
  }
  const compilerOptions = {
    module: 'nodenext',
    target: 'es2023',
    strict: true,
    exactOptionalPropertyTypes: true,
    noEmit: true,
    skipLibCheck: true,
    allowImportingTsExtensions: true,
    types: ['node'],
    typeRoots: [join(MODULES, '@types')],
    paths: { quorate: [join(PROJECT, 'src', 'client', 'client.ts')] },
  };
  await writeFile(join(folder, 'package.json'), '{"type": "module"}');
  await writeFile(join(folder, 'tsconfig.json'), JSON.stringify({ compilerOptions, files }));
  const compiled = promisify(execFile)(join(MODULES, '.bin', 'tsc'), ['-p', folder]);
  await expect(compiled.catch(({ stdout }: { stdout: string }) => stdout)).resolves.toMatchObject({
    stdout: '',
  });
});
