/**
 * Bundles the dashboard, unless the bundle is newer than everything it is made of. `npm start` runs this each time.
 * Plain JavaScript: it also runs when the package is installed, before anything is built.
 */
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { build } from 'esbuild';

const ROOT = join(import.meta.dirname, '..');
const SOURCE = join(ROOT, 'src', 'api', 'page', 'browser');
const BUNDLE = join(ROOT, 'dist', 'api', 'page', 'assets', 'app.js');

function changedAt(path) {
  return statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0;
}

const files = readdirSync(SOURCE, { recursive: true }).map((name) => join(SOURCE, name));
const inputs = [...files, join(ROOT, 'package-lock.json'), import.meta.filename];

if (changedAt(BUNDLE) <= Math.max(...inputs.map(changedAt)))
  await build({
    entryPoints: [join(SOURCE, 'views', 'main.tsx')],
    outfile: BUNDLE,
    bundle: true,
    minify: true,
    format: 'esm',
    target: 'es2022',
    jsx: 'automatic',
    jsxImportSource: 'preact',
    logLevel: 'warning',
  });
