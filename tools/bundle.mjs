/**
 * Bundles the dashboard and the `quorate` command, after the compiler has run. A bundle that is newer than its sources
 * is kept, because `npm start` runs this script each time. It is plain JavaScript, because it also runs when the
 * package is installed.
 *
 * The command is bundled because Node.js spends about a millisecond on each module, and a node has 700 of them.
 * `bundled-libraries.mjs` decides which libraries are inside. The exported client, the watchdog of a worker and the
 * guard of a lock use the compiler's output.
 */
import {
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join, relative, sep } from 'node:path';
import { build } from 'esbuild';
import { bundledLibraries, licences, REQUIRE, withZodNamespace } from './bundled-libraries.mjs';

const ROOT = join(import.meta.dirname, '..');
const SOURCE = join(ROOT, 'src');
const DIST = join(ROOT, 'dist');
const PAGE_SOURCE = join(SOURCE, 'dashboard');
const PAGE = join(DIST, 'api', 'page', 'assets', 'app.js');
const COMMAND = join(DIST, 'cli', 'main.js');
const CHUNKS = join(DIST, 'bundle');
const TOOLS = [import.meta.filename, join(import.meta.dirname, 'bundled-libraries.mjs')];

function changedAt(path) {
  return statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0;
}

function isStale(bundle, folder) {
  const files = readdirSync(folder, { recursive: true }).map((name) => join(folder, name));
  const inputs = [...files, join(ROOT, 'package-lock.json'), ...TOOLS];
  return changedAt(bundle) <= Math.max(...inputs.map(changedAt));
}

function bundlePage() {
  return build({
    entryPoints: [join(PAGE_SOURCE, 'views', 'main.tsx')],
    outfile: PAGE,
    bundle: true,
    minify: true,
    format: 'esm',
    target: 'es2022',
    jsx: 'automatic',
    jsxImportSource: 'preact',
    logLevel: 'warning',
  });
}

/**
 * Gives a bundled module the `import.meta` of its compiled file, so that it finds its neighbours. Every file of the
 * bundle that needs it lies one folder below `dist`.
 */
function withOwnLocation(path, text) {
  if (!text.includes('import.meta.')) return text;
  const compiled = `../${relative(SOURCE, path).replaceAll(sep, '/').replace(/\.ts$/, '.js')}`;
  const location = `
    import { fileURLToPath as toPath } from 'node:url';
    const ownUrl = new URL(${JSON.stringify(compiled)}, import.meta.url);
    const ownMeta = {
      url: ownUrl.href,
      filename: toPath(ownUrl),
      dirname: toPath(new URL('.', ownUrl)).slice(0, -1),
    };`;
  return `${location}\n${text.replaceAll('import.meta.', 'ownMeta.')}`;
}

function loadSource({ path }) {
  const source = readFileSync(path, 'utf8');
  return { contents: withOwnLocation(path, withZodNamespace(source)), loader: 'ts' };
}

async function bundleCommand() {
  const { outputFiles } = await build({
    absWorkingDir: ROOT,
    entryPoints: ['src/cli/main.ts', 'src/node/services/past-main.ts'],
    outdir: DIST,
    chunkNames: 'bundle/[name]-[hash]',
    bundle: true,
    splitting: true,
    format: 'esm',
    platform: 'node',
    target: 'node20',
    banner: { js: REQUIRE },
    plugins: [
      { name: 'sources', setup: (plugin) => plugin.onLoad({ filter: /\.ts$/ }, loadSource) },
      bundledLibraries,
    ],
    write: false,
    logLevel: 'warning',
  });
  writeFileSync(join(DIST, 'THIRD-PARTY-LICENSES.txt'), licences(ROOT));
  writeBundle(new Map(outputFiles.map(({ path, contents }) => [path, contents])));
}

/**
 * Chunks are named after their content, and unchanged ones are kept for processes that still load them. The entry point
 * is written after its chunks, so that an interrupted build is repeated.
 */
function writeBundle(files) {
  mkdirSync(CHUNKS, { recursive: true });
  const present = new Set(readdirSync(CHUNKS).map((name) => join(CHUNKS, name)));
  const missing = [...files.keys()].filter((path) => path !== COMMAND && !present.has(path));
  for (const path of [...missing, COMMAND]) {
    writeFileSync(`${path}.new`, files.get(path), { mode: 0o755 });
    renameSync(`${path}.new`, path);
  }
  const outdated = [...present].filter((path) => !files.has(path));
  for (const path of outdated) rmSync(path, { force: true });
}

if (isStale(PAGE, PAGE_SOURCE)) await bundlePage();
if (isStale(COMMAND, SOURCE)) await bundleCommand();
// A checkout in which 0.3.0 was built still has these, and `npm pack` would include them.
for (const name of ['precompiled', 'cli/bundled-entry.js'])
  rmSync(join(DIST, name), { recursive: true, force: true });
