/** What the built command loads. */
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { temporaryFolder } from '../support/folder.ts';
import { startNode } from '../support/processes/fixtures.ts';
import { runWith } from '../support/processes/running-command.ts';

/** Returns the scripts that a command ran, and the sources inside those of the bundle. */
async function listLoaded(words: string, env: NodeJS.ProcessEnv = {}): Promise<readonly string[]> {
  const folder = await temporaryFolder();
  const command = runWith({ ...env, NODE_V8_COVERAGE: folder }, ...words.split(' '));
  expect(await command.ended, `${words}: ${command.err()}`).toBe(0);
  const coverage = await readFile(join(folder, ...(await readdir(folder))), 'utf8');
  const { result } = JSON.parse(coverage) as { result: { url: string }[] };
  return (await Promise.all(result.map(({ url }) => listSources(url)))).flat();
}

/** esbuild puts the path of each source in a comment before its code. */
async function listSources(url: string): Promise<readonly string[]> {
  if (!url.includes('/dist/bundle/')) return [url];
  return (await readFile(new URL(url), 'utf8')).match(/(?<=^\/\/ )\S+$/gm) ?? [];
}

const SLOW =
  /undici|node_modules\/(?!commander|zod)|^src\/(projections|node|api\/(routes|server))\//;

test('everyday commands load no server, no projection and no library outside the bundle', async () => {
  const QUORATE_URL = (await startNode({ directory: await temporaryFolder() })).url;
  for (const words of ['work add w1 --config {"a":1}', 'work show w1', 'work list', 'status']) {
    const loaded = await listLoaded(words, { QUORATE_URL });
    expect(loaded).toContain('src/client/client.ts');
    expect(
      loaded.filter((path) => SLOW.test(path)),
      words,
    ).toEqual([]);
  }
});

test('the help loads no family of commands', async () => {
  const loaded = await listLoaded('--help');
  const ofFamily = /zod|^src\/cli\/(?!terminal)\w+\//;
  expect(loaded).toContain('src/cli/families.ts');
  expect(loaded.filter((path) => SLOW.test(path) || ofFamily.test(path))).toEqual([]);
});
