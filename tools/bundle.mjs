/**
 * Bundles the dashboard and the `quorate` command, after the compiler has run. A bundle that is newer than its sources
 * is kept, because `npm start` runs this script each time. It is plain JavaScript, because it also runs when the
 * package is installed.
 *
 * The command is bundled because Node.js spends about a millisecond on each module, and a node has 700 of them.
 * It is bundled twice: as ES modules for a node and its view of the past, and for all other commands as the scripts that
 * `src/cli/precompiled.ts` describes. `bundled-libraries.mjs` decides which libraries are inside. The exported client
 * and other child processes use the compiler's output.
 */
import { execFile } from 'node:child_process';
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
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { build } from 'esbuild';
import { Archive, SCRIPTS } from '../dist/cli/precompiled.js';
import { bundledLibraries, licences, REQUIRE, withZodNamespace } from './bundled-libraries.mjs';
import { toScripts } from './chunk-script.mjs';

const ROOT = join(import.meta.dirname, '..');
const SOURCE = join(ROOT, 'src');
const DIST = join(ROOT, 'dist');
const PAGE_SOURCE = join(SOURCE, 'dashboard');
const PAGE = join(DIST, 'api', 'page', 'assets', 'app.js');
const COMMAND = join(DIST, 'cli', 'main.js');
const PAST_MAIN = join(SOURCE, 'node', 'services', 'past-main.ts');
const PRECOMPILED = join(DIST, 'precompiled');
const CHUNKS = join(DIST, 'bundle');
const PRECOMPILE = join(import.meta.dirname, 'precompile.mjs');
const TOOLS = [
  import.meta.filename,
  join(import.meta.dirname, 'bundled-libraries.mjs'),
  join(import.meta.dirname, 'chunk-script.mjs'),
  PRECOMPILE,
];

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
  if (/^export (?:let|var) /m.test(source))
    throw new Error(`${path} exports a variable, whose changes other chunks would not see`);
  return { contents: withOwnLocation(path, withZodNamespace(source)), loader: 'ts' };
}

const COMMAND_OPTIONS = {
  absWorkingDir: ROOT,
  bundle: true,
  platform: 'node',
  target: 'node20',
  plugins: [
    { name: 'sources', setup: (plugin) => plugin.onLoad({ filter: /\.ts$/ }, loadSource) },
    bundledLibraries,
  ],
  write: false,
  logLevel: 'warning',
};

const AS_CHUNKS = { splitting: true, format: 'esm', banner: { js: REQUIRE } };

async function bundleCommand() {
  const { outputFiles, metafile } = await build({
    ...COMMAND_OPTIONS,
    ...AS_CHUNKS,
    entryPoints: {
      'cli/bundled-entry': join(SOURCE, 'cli', 'entry.ts'),
      'node/services/past-main': PAST_MAIN,
    },
    outdir: DIST,
    chunkNames: 'bundle/[name]-[hash]',
    metafile: true,
  });
  const inputs = Object.keys(metafile.inputs).map((path) => join(ROOT, path));
  const modules = inputs.filter((path) => path.startsWith(SOURCE + sep) && path !== PAST_MAIN);
  await writeScripts(await splitByModule(modules));
  writeFileSync(join(DIST, 'THIRD-PARTY-LICENSES.txt'), licences(ROOT));
  const files = [...outputFiles, ...(await bundleLauncher())];
  writeBundle(new Map(files.map(({ path, contents }) => [path, contents])));
}

/** The launcher shares no chunk with the program, so that a command loads one ES module. */
async function bundleLauncher() {
  const entry = { path: './bundled-entry.js', external: true };
  const setup = (plugin) => plugin.onResolve({ filter: /^\.\/entry\.ts$/ }, () => entry);
  const { outputFiles } = await build({
    ...COMMAND_OPTIONS,
    entryPoints: [join(SOURCE, 'cli', 'main.ts')],
    outfile: COMMAND,
    format: 'esm',
    plugins: [{ name: 'entry', setup }],
  });
  return outputFiles;
}

/** Returns the chunks for the scripts. Each module is an entry point, so that it gets a chunk and loads on its own. */
async function splitByModule(modules) {
  const nameFor = (path) => relative(SOURCE, path).replaceAll(sep, '.').replace(/\.ts$/, '');
  const { outputFiles } = await build({
    ...COMMAND_OPTIONS,
    ...AS_CHUNKS,
    entryPoints: modules.map((path) => ({ in: path, out: nameFor(path) })),
    outdir: PRECOMPILED,
  });
  return outputFiles;
}

/** Writes the chunks as scripts. The old code caches go first, because V8 compares only the length of a script. */
async function writeScripts(chunks) {
  const isEntry = ({ path }) => Number(path === join(PRECOMPILED, 'cli.entry.js'));
  const scripts = await toScripts(chunks.toSorted((one, other) => isEntry(other) - isEntry(one)));
  rmSync(PRECOMPILED, { recursive: true, force: true });
  mkdirSync(PRECOMPILED, { recursive: true });
  const file = fileURLToPath(SCRIPTS);
  writeFileSync(`${file}.new`, Archive.encode(scripts));
  renameSync(`${file}.new`, file);
}

/** Adds the code caches for this version of V8, unless they exist. */
async function addCaches() {
  if (readdirSync(PRECOMPILED).some((name) => name.includes(process.versions.v8))) return;
  await Promise.all([[], flagsOfShebang()].map(precompile));
}

/** The command also works without a cache, so a failure does not fail an installation. */
async function precompile(flags) {
  const options = { env: {}, timeout: 60_000 };
  await promisify(execFile)(process.execPath, [...flags, PRECOMPILE], options).catch((error) =>
    console.warn(`quorate will start more slowly, because precompiling failed: ${error.message}`),
  );
}

function flagsOfShebang() {
  const [shebang] = readFileSync(join(SOURCE, 'cli', 'main.ts'), 'utf8').split('\n');
  return shebang.match(/--\S+/g) ?? [];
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
if (isStale(COMMAND, SOURCE) || changedAt(PRECOMPILED) === 0) await bundleCommand();
await addCaches();
