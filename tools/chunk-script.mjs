/**
 * Turns a chunk of the bundle from an ES module into a script, because only scripts have a code cache in Node 20.
 * `src/cli/precompiled.ts` loads the result.
 *
 * esbuild would give each export a getter, which slows both the start and the calls between chunks. The script returns
 * the values instead. That is correct because chunks form no cycles and no module exports a variable.
 */
import { basename } from 'node:path';
import { transform } from 'esbuild';
import { DEFAULT, ON_FIRST_USE } from '../dist/cli/precompiled.js';
import { REQUIRE } from './bundled-libraries.mjs';

/** These patterns rely on how esbuild prints a bundle that is not minified. */
const IMPORT = /^import (?:(\{[^}]*\}|[\w$]+) from )?"([^"]+)";$/gm;
const IMPORT_CALL = /\bimport\("(\.[^"]+)"\)/g;
const EXPORT = /^export (\{[^}]*\});$/m;

/** A chunk that is imported without names is left out, because it has no side effects. */
function deferImport([statement, names, path], placeOf) {
  const isChunk = path.startsWith('.');
  if (names === undefined) return isChunk ? '' : statement;
  const list = names.startsWith('{') ? names : `{ ${DEFAULT} as ${names} }`;
  return `import ${list} from "${ON_FIRST_USE}${isChunk ? placeOf(path) : path}";`;
}

/** ASCII needs no decoding. esbuild escapes other characters everywhere but in comments and regular expressions. */
function toAscii(text) {
  const escape = (letter) => `\\u${letter.charCodeAt(0).toString(16).padStart(4, '0')}`;
  return text.replaceAll(/[\u0080-\uffff]/g, escape);
}

async function toScript({ path: file, text: chunk }, placeOf) {
  const exported = EXPORT.exec(chunk)?.[1].replaceAll(/(\S+) as ([^\s,]+)/g, '$2: $1') ?? '{}';
  const body = chunk
    .replace(REQUIRE, 'const require = nodeRequire;')
    .replace(EXPORT, '')
    .replaceAll(IMPORT, (...match) => deferImport(match, placeOf))
    .replaceAll(IMPORT_CALL, (_call, path) => `importChunk("${placeOf(path)}")`);
  const { code } = await transform(`${body}\nchunkExports = ${exported};`, {
    // The extension gives default imports the meaning that they have in Node.js.
    sourcefile: 'chunk.mjs',
    format: 'cjs',
    target: 'node20',
    supported: { 'dynamic-import': false },
    define: { 'import.meta.url': 'scriptUrl' },
  });
  return toAscii(`(function (require, nodeRequire, scriptUrl) { "use strict";
    var chunkExports, importChunk = async (name) => require(name);
    ${code}
    return chunkExports; })
//# sourceURL=quorate:${basename(file)}`);
}

/** Returns the scripts of these chunks, in the same order. */
export function toScripts(chunks) {
  const places = new Map(chunks.map(({ path }, place) => [basename(path), place]));
  const placeOf = (path) => places.get(basename(path));
  return Promise.all(chunks.map(async (chunk) => Buffer.from(await toScript(chunk, placeOf))));
}
