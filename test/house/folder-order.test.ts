/** Folders import each other in one direction only. ARCHITECTURE.md describes each folder. */
import { readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';

const ROOT = join(import.meta.dirname, '../..');

/** A folder may import only the folders before it. A parent folder stands for the files directly in it. */
const ORDER = `
  base
  log/format log/proofs log/store log/leveldb log/read log/write log/snapshots log/recovery log/offline log
  projections/tables projections/state-machine projections/placement projections/nodes
  projections/work-queue/items projections/work-queue/scheduling projections/work-queue/holders projections/work-queue
  projections/locks projections/assignments projections/jobs projections/dc-jobs projections/stats
  projections/webhooks projections/training projections/groups projections projections/history projections/why
  protocols protocols/transport protocols/membership protocols/catch-up protocols/replica protocols/solo protocols/raft/core
  protocols/raft protocols/etcd protocols/group protocols/hosting protocols/swim/core protocols/swim protocols/fleet
  protocols/upgrade protocols/webhooks protocols/checkpoints
  config
  api/wire api/responses api/past api/state api/validation api/access api/metrics api/endpoint api/watch
  api/stream/wire api/stream/entries api/stream/jobs api/stream api/openapi api/admin api/routes api/compat api/page api/server
  node/etcd node/engines node/services node
  client/connection client/calls client/events client/worker client
  dashboard dashboard/views
  worker/output worker/processes worker/gpus worker
  cli/terminal cli/log/sources cli/log/proofs cli/log
  cli/backup cli/cluster cli/node cli/service/submit cli/service cli/worker cli/lock cli
`
  .trim()
  .split(/\s+/)
  .map((folder) => join('src', folder));

interface Import {
  readonly from: string;
  readonly to: string;
  /** `import type`, which the compiler removes. */
  readonly isType: boolean;
}

const RELATIVE_IMPORT =
  /^(?:import|export) (type )?(?:[^;']*? from )?'(\.[^']+)';|\bimport\('(\.[^']+)'\)/gm;

function sourceFiles(folder: string): readonly string[] {
  return readdirSync(join(ROOT, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) return entry.name === 'node_modules' ? [] : sourceFiles(path);
    return /\.tsx?$/.test(path) ? [path] : [];
  });
}

function importsOf(from: string): readonly Import[] {
  const matches = readFileSync(join(ROOT, from), 'utf8').matchAll(RELATIVE_IMPORT);
  return [...matches].map(([, type, path, dynamicPath]) => ({
    from,
    to: join(dirname(from), path ?? dynamicPath!),
    isType: type !== undefined,
  }));
}

const IMPORTS = ['src', 'test', 'tools'].flatMap(sourceFiles).flatMap(importsOf);

function importsIn(folder: string): readonly Import[] {
  return IMPORTS.filter(({ from }) => from.startsWith(`${folder}/`));
}

function outside(imports: readonly Import[], ...folders: readonly string[]): readonly Import[] {
  return imports.filter(({ to }) => !folders.some((folder) => to.startsWith(`${folder}/`)));
}

test('the order lists every folder of src once', () => {
  const folders = new Set(sourceFiles('src').map((file) => dirname(file)));
  expect(ORDER.toSorted()).toEqual([...folders].toSorted());
});

test('a folder of src imports only the folders before it', () => {
  const rank = (file: string): number => ORDER.indexOf(dirname(file));
  const imports = importsIn('src');
  expect(imports.length).toBeGreaterThan(1000);
  expect(outside(imports, 'src')).toEqual([]);
  expect(imports.filter(({ from, to }) => rank(to) > rank(from))).toEqual([]);
});

test.each([
  ['raft', ['src/node/engines/raft.ts']],
  ['solo', ['src/node/engines/solo.ts']],
])('only its assembly imports the engine %s', (engine, importers) => {
  const folder = `src/protocols/${engine}/`;
  const fromOutside = importsIn('src').filter(
    ({ from, to }) => to.startsWith(folder) && !from.startsWith(folder),
  );
  expect([...new Set(fromOutside.map(({ from }) => from))]).toEqual(importers);
});

test('Raft or etcd is chosen in one place, and the etcd engine runs only there', () => {
  const importersOf = (file: string): readonly string[] =>
    importsIn('src')
      .filter(({ to }) => to === file)
      .map(({ from }) => from);
  expect(importersOf('src/node/engines/raft.ts')).toEqual(['src/node/engines/choose.ts']);
  expect(importersOf('src/node/engines/etcd.ts')).toEqual(['src/node/engines/choose.ts']);
  expect(importersOf('src/protocols/etcd/etcd-engine.ts')).toEqual(['src/node/engines/etcd.ts']);
});

test('the client imports only types from the server, and base', () => {
  const fromServer = outside(importsIn('src/client'), 'src/client', 'src/base');
  expect(fromServer.length).toBeGreaterThan(0);
  expect(fromServer.filter(({ isType }) => !isType)).toEqual([]);
});

test('what tests and tools share is in test/support', () => {
  expect(outside(importsIn('test/support'), 'src', 'test/support')).toEqual([]);
  expect(outside(importsIn('tools'), 'src', 'tools', 'test/support')).toEqual([]);
  const ofProduct = importsIn('test').filter(({ from }) => !from.startsWith('test/tools/'));
  expect(ofProduct.filter(({ to }) => to.startsWith('tools/'))).toEqual([]);
});
