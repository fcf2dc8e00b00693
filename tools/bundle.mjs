/**
 * Bundles the dashboard and the `quorate` command, after the compiler has run. A bundle that is newer than its sources
 * is kept, because `npm start` runs this script each time. It is plain JavaScript, because it also runs when the
 * package is installed.
 *
 * The command is bundled because Node.js spends about a millisecond on each module, and a node has 700 of them.
 * Libraries stay outside the bundle. The view of the past shares the bundle's chunks. The exported client and other child
 * processes use the compiler's output.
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

const ROOT = join(import.meta.dirname, '..');
const SOURCE = join(ROOT, 'src');
const DIST = join(ROOT, 'dist');
const PAGE_SOURCE = join(SOURCE, 'api', 'page', 'browser');
const PAGE = join(DIST, 'api', 'page', 'assets', 'app.js');
const COMMAND = join(DIST, 'cli', 'main.js');
const CHUNKS = join(DIST, 'bundle');

function changedAt(path) {
  return statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0;
}

function isStale(bundle, folder) {
  const files = readdirSync(folder, { recursive: true }).map((name) => join(folder, name));
  const inputs = [...files, join(ROOT, 'package-lock.json'), import.meta.filename];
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
function loadWithOwnLocation({ path }) {
  const text = readFileSync(path, 'utf8');
  if (!text.includes('import.meta.')) return undefined;
  const compiled = `../${relative(SOURCE, path).replaceAll(sep, '/').replace(/\.ts$/, '.js')}`;
  const location = `
    import { fileURLToPath as toPath } from 'node:url';
    const ownUrl = new URL(${JSON.stringify(compiled)}, import.meta.url);
    const ownMeta = {
      url: ownUrl.href,
      filename: toPath(ownUrl),
      dirname: toPath(new URL('.', ownUrl)).slice(0, -1),
    };`;
  return { contents: `${location}\n${text.replaceAll('import.meta.', 'ownMeta.')}`, loader: 'ts' };
}

async function bundleCommand() {
  const setup = (plugin) => plugin.onLoad({ filter: /\.ts$/ }, loadWithOwnLocation);
  const { outputFiles } = await build({
    absWorkingDir: ROOT,
    entryPoints: {
      'cli/main': join(SOURCE, 'cli', 'main.ts'),
      'node/services/past-main': join(SOURCE, 'node', 'services', 'past-main.ts'),
    },
    outdir: DIST,
    chunkNames: 'bundle/[name]-[hash]',
    bundle: true,
    splitting: true,
    packages: 'external',
    platform: 'node',
    format: 'esm',
    target: 'node20',
    plugins: [{ name: 'own-location', setup }],
    write: false,
    logLevel: 'warning',
  });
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
