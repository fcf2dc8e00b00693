/**
 * Decides how the bundle of the `quorate` command loads each library, so that a command starts quickly. The sources
 * keep ordinary imports, which the exported client and the bundlers of its users need.
 */
import { readFileSync } from 'node:fs';
import { createRequire, isBuiltin } from 'node:module';
import { join } from 'node:path';

/** Libraries in the bundle. Many commands need them before their first action. */
const INSIDE = ['commander', 'zod', 'ipaddr.js'];

/** Modules that many commands import but few use. Each is loaded when one of its exports is first read. */
const ON_FIRST_USE = [
  '@datadog/sketches-js',
  'cli-progress',
  'ws',
  'node:child_process',
  'node:http',
  'node:https',
  'node:tls',
];

/** Defines `require` in an ES module. */
export const REQUIRE = `const require = process.getBuiltinModule('node:module').createRequire(import.meta.url);`;

const require = createRequire(import.meta.url);

/** esbuild drops the unused parts of zod, such as its locales, only if zod is imported as a namespace. */
export function withZodNamespace(source) {
  return source.replace("import { z } from 'zod';", "import * as z from 'zod';");
}

function resolve({ path, namespace }) {
  const name = isBuiltin(path) ? path.replace(/^(?:node:)?/, 'node:') : path;
  if (INSIDE.includes(name)) return undefined;
  const isDeferred = namespace === 'file' && ON_FIRST_USE.includes(name);
  return isDeferred ? { path: name, namespace: 'on-first-use' } : { path, external: true };
}

/** Returns a CommonJS module with a getter for each export. esbuild reads such exports where they are used. */
function loadOnFirstUse({ path }) {
  const contents = `
    let loaded;
    for (const name of ${JSON.stringify(Object.keys(require(path)))})
      Object.defineProperty(module.exports, name, {
        enumerable: true,
        get: () => (loaded ??= require(${JSON.stringify(path)}))[name],
      });`;
  return { contents };
}

export const bundledLibraries = {
  name: 'libraries',
  setup(plugin) {
    plugin.onResolve({ filter: /^[@a-z]/ }, (found) =>
      found.kind === 'entry-point' ? undefined : resolve(found),
    );
    plugin.onLoad({ filter: /./, namespace: 'on-first-use' }, loadOnFirstUse);
  },
};

/** Returns the licences of the libraries in the bundle, which must accompany their code. */
export function licences(root) {
  const read = (name) => readFileSync(join(root, 'node_modules', name, 'LICENSE'), 'utf8');
  return INSIDE.map((name) => `${name}\n\n${read(name)}`).join('\n');
}
