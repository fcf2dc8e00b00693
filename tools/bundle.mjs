/**
 * Bundles the dashboard and the `quorate` command, after the compiler has run. A bundle that is newer than its sources
 * is kept, because `npm start` runs this script each time. It is plain JavaScript, because it also runs when the
 * package is installed.
 *
 * The command is bundled because Node.js spends about a millisecond on each module, and a node has 700 of them.
 * It is bundled twice: as ES modules, whose chunks the view of the past shares, and as the one script that
 * `src/cli/precompiled.ts` describes. `bundled-libraries.mjs` decides how both load libraries. The exported client and
 * other child processes use the compiler's output.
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
import { promisify } from 'node:util';
import { build } from 'esbuild';
import { bundledLibraries, licences, REQUIRE, withZodNamespace } from './bundled-libraries.mjs';

const ROOT = join(import.meta.dirname, '..');
const SOURCE = join(ROOT, 'src');
const DIST = join(ROOT, 'dist');
const PAGE_SOURCE = join(SOURCE, 'api', 'page', 'browser');
const PAGE = join(DIST, 'api', 'page', 'assets', 'app.js');
const COMMAND = join(DIST, 'cli', 'main.js');
const PRECOMPILED = join(DIST, 'precompiled');
/** The lazy imports that the script of everyday commands leaves out. */
const HEAVY_PARTS = /^\.\/(?:(?:node|worker|log|backup)\/|cluster\.ts|submit\/)/;
const CHUNKS = join(DIST, 'bundle');
const PRECOMPILE = join(import.meta.dirname, 'precompile.mjs');
const SCRIPTS = [
  import.meta.filename,
  join(import.meta.dirname, 'bundled-libraries.mjs'),
  PRECOMPILE,
];

function changedAt(path) {
  return statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0;
}

function isStale(bundle, folder) {
  const files = readdirSync(folder, { recursive: true }).map((name) => join(folder, name));
  const inputs = [...files, join(ROOT, 'package-lock.json'), ...SCRIPTS];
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
  const contents = withOwnLocation(path, withZodNamespace(readFileSync(path, 'utf8')));
  return { contents, loader: 'ts' };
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

async function bundleCommand() {
  const { outputFiles } = await build({
    ...COMMAND_OPTIONS,
    entryPoints: {
      'cli/bundled-entry': join(SOURCE, 'cli', 'entry.ts'),
      'node/services/past-main': join(SOURCE, 'node', 'services', 'past-main.ts'),
    },
    outdir: DIST,
    chunkNames: 'bundle/[name]-[hash]',
    splitting: true,
    format: 'esm',
    banner: { js: REQUIRE },
  });
  await bundleScript();
  writeFileSync(join(DIST, 'THIRD-PARTY-LICENSES.txt'), licences(ROOT));
  const files = [...outputFiles, ...(await bundleLauncher())];
  writeBundle(new Map(files.map(({ path, contents }) => [path, contents])));
}

/** The launcher shares no chunk with the program, so that an everyday command loads one ES module. */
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

/** Writes the script. The old code caches go first, because V8 compares only the length of a script. */
async function bundleScript() {
  const { outputFiles } = await build({
    ...COMMAND_OPTIONS,
    stdin: {
      contents: "export { main } from './entry.ts'; export { run } from './program.ts';",
      resolveDir: join(SOURCE, 'cli'),
    },
    format: 'cjs',
    plugins: [...COMMAND_OPTIONS.plugins, { name: 'everyday', setup: leaveOutHeavyParts }],
    supported: { 'dynamic-import': false },
    define: { 'import.meta.url': 'scriptUrl' },
    banner: { js: '(function (module, require, scriptUrl) { "use strict";' },
    footer: { js: '})' },
  });
  rmSync(PRECOMPILED, { recursive: true, force: true });
  mkdirSync(PRECOMPILED, { recursive: true });
  writeFileSync(join(PRECOMPILED, 'program.js'), toAscii(outputFiles[0].text));
}

/** Adds the code caches for this version of V8, unless they exist. */
async function addCaches() {
  if (readdirSync(PRECOMPILED).some((name) => name.includes(process.versions.v8))) return;
  await Promise.all([[], flagsOfShebang()].map(precompile));
}

/** Loading takes time for each byte of the script. `isEveryday` in `precompiled.ts` keeps commands from these parts. */
function leaveOutHeavyParts(plugin) {
  plugin.onResolve({ filter: HEAVY_PARTS }, ({ path, kind }) =>
    kind === 'dynamic-import' ? { path, external: true } : undefined,
  );
}

/** The command also works without a cache, so a failure does not fail an installation. */
async function precompile(flags) {
  const options = { env: {}, timeout: 60_000 };
  await promisify(execFile)(process.execPath, [...flags, PRECOMPILE], options).catch((error) =>
    console.warn(`quorate will start more slowly, because precompiling failed: ${error.message}`),
  );
}

/** ASCII needs no decoding. esbuild escapes other characters everywhere but in comments and regular expressions. */
function toAscii(text) {
  const escape = (letter) => `\\u${letter.charCodeAt(0).toString(16).padStart(4, '0')}`;
  return text.replaceAll(/[\u0080-\uffff]/g, escape);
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
