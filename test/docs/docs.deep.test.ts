/** The commands of the pages do what the pages say: each is run as it is written there, in order, on real nodes. */
import { randomInt } from 'node:crypto';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type Block, blocksOf, PROJECT } from './blocks.ts';
import { clone } from './clone.ts';
import { machine } from './machine.ts';
import type { Shell } from './shell.ts';

/** In the order in which an operator meets them: each goes on with the cluster that the one before left. */
const PAGES = [
  'how-to/deploy',
  'how-to/change-members',
  'how-to/restart',
  'how-to/replace-disk',
  'how-to/rotate-secrets',
  'how-to/encrypt',
  'how-to/back-up',
  'how-to/recover',
  'upgrading',
  'audit',
  'waiting',
].map((name) => `docs/${name}.md`);

/** Each is followed in a clone of its own. */
const IN_A_CLONE = ['README.md', 'docs/campaign.md', 'docs/webhooks.md'];

/** For people who write programs: followed one after another beside the node that `npm start` runs. */
const OF_PROGRAMS = [
  'api',
  'client',
  'events',
  'watch',
  'assignments',
  'jobs',
  'source-endpoints',
  'membership',
  // Drains the machine of the agent that the page before has started.
  'how-to/drain-worker',
  'training',
  'past',
  'locks',
  'proofs',
  'recipes',
  'worker',
].map((name) => `docs/${name}.md`);

const folder = mkdtempSync(join(tmpdir(), 'quorate-pages-'));
afterAll(() => rmSync(folder, { recursive: true }));

// Those of `command-line` are run by `test/cli/manual.test.ts`, and marked `shell`.
test('every page with commands is run', () => {
  const pages = readdirSync(join(PROJECT, 'docs'), { recursive: true })
    .map((name) => join('docs', String(name)))
    .filter(
      (name) => name.endsWith('.md') && blocksOf(name).some(({ where }) => where !== 'skipped'),
    );
  const run = [...PAGES, ...OF_PROGRAMS, ...IN_A_CLONE];
  expect(['README.md', ...pages].toSorted()).toEqual(run.toSorted());
});

/** One test for each block. What follows a command that failed would fail for its sake. */
function runs(pages: readonly string[], run: (block: Block) => Promise<void>): void {
  let isWhole = true;
  const blocks = pages.flatMap(blocksOf).filter(({ where }) => where !== 'skipped');
  test.each(blocks)('$place', async (block) => {
    expect(isWhole, 'a command before this one failed').toBe(true);
    isWhole = false;
    await run(block);
    isWhole = true;
  });
}

describe.each(IN_A_CLONE)('%s', (page) => {
  let shell: Shell;
  let beside: Shell;
  beforeAll(async () => {
    shell = await clone(join(folder, page));
    beside = shell.beside();
  });
  afterAll(async () => {
    await beside.interrupt();
    await shell.interrupt();
  });

  runs([page], async ({ where, script }) => {
    if (where === 'beside') return beside.serve(script);
    if (where !== 'serves') return shell.run(script);
    await beside.interrupt();
    return shell.serve(script);
  });
});

describe('pages for people who write programs', () => {
  let node: Shell;
  let terminal: Shell;
  beforeAll(async () => {
    node = await clone(join(folder, 'programs'));
    await node.serve('npm start');
    terminal = node.beside();
    // As in the README; and `npm install`, which would need a registry, is played by a link.
    await terminal.run(`
      alias quorate="node $PWD/dist/cli/main.js"
      export QUORATE_URL=http://127.0.0.1:8770
      export PYTHONPATH=$PWD/clients/python/src PYTHONDONTWRITEBYTECODE=1
      mkdir ~/node_modules && ln -s "$PWD" ~/node_modules/quorate && cd`);
  });
  afterAll(async () => {
    await terminal.interrupt();
    await node.interrupt();
  });

  runs(OF_PROGRAMS, ({ where, script }) =>
    where === 'serves' ? terminal.serve(script) : terminal.run(script),
  );

  test('the worker has done the work of its page', async () => {
    await terminal.run(`until quorate work show t1 | grep -E '^result .*0\\.12'; do sleep 1; done`);
  });
});

describe('docs', () => {
  const prefix = `127.${randomInt(1, 255)}.${randomInt(1, 255)}`;
  const machines = new Map(
    [1, 2, 3, 4].map((number) => [`node-${number}`, machine({ prefix, folder }, number)]),
  );
  afterAll(() =>
    Promise.all([...machines.values()].map((one) => one.run('systemctl stop quorate'))),
  );

  const namesOf = ({ where }: Block): readonly string[] =>
    ({ '': ['node-1'], everywhere: ['node-1', 'node-2', 'node-3'] })[where] ?? [where];

  runs(PAGES, async (block) => {
    for (const name of namesOf(block)) {
      const shell = machines.get(name);
      expect(shell, `${name} is a machine of the pages`).toBeDefined();
      await shell?.run(block.script);
    }
  });
});
