/**
 * Loads the chunks of the bundle as scripts with V8 code caches. As ES modules, they take longer to load and compile
 * than Node.js needs to start. `tools/bundle.mjs` turns every module into a script, so no command has to be listed.
 *
 * A chunk, a library or a built-in module runs only when one of its exports is first used. A command therefore pays
 * for what it calls, not for what it imports, and no module may rely on the side effects of an import.
 *
 * The scripts are in one archive and their caches in another, in the same order. An archive starts with the offsets of
 * its files and of its end. A cache fits one version of V8 with one set of flags; without it, V8 compiles the script.
 */
import type { Script } from 'node:vm';

// An `import` of a built-in module also loads everything that the module would load on demand.
const { existsSync, openSync, readSync } = process.getBuiltinModule('node:fs');
const { createRequire } = process.getBuiltinModule('node:module');
const vm = process.getBuiltinModule('node:vm');

type Program = typeof import('./entry.ts');
type Exports = Readonly<Record<PropertyKey, unknown>>;
/** The function that `tools/chunk-script.mjs` makes of a chunk. */
type Chunk = (load: (path: string) => Exports, require: NodeJS.Require, url: string) => Exports;

export const SCRIPTS = new URL('../precompiled/scripts', import.meta.url);
const FLAGS = process.execArgv.join('').replaceAll(/\W+/g, '-');
export const CACHES = new URL(`${process.arch}-${process.versions.v8}${FLAGS}.caches`, SCRIPTS);
/** The path of a chunk is its place in the archive. The chunk of `entry.ts` is the first. */
export const ENTRY = '0';
/** Marks a path that is loaded when one of its exports is first used. */
export const ON_FIRST_USE = 'on-first-use:';
/** The name under which such a module has its default export. */
export const DEFAULT = 'defaultExport';
const OFFSET_BYTES = 4;

/** Returns undefined if there are no scripts, or for a node, which shares its ES modules with its child processes. */
export function loadPrecompiled(words: readonly string[]): Program | undefined {
  if (words[0] === 'start' || !existsSync(SCRIPTS)) return undefined;
  const caches = existsSync(CACHES) ? new Archive(CACHES) : undefined;
  return new ScriptLoader(new Archive(SCRIPTS), caches).load(ENTRY) as Program;
}

/** The file stays open, so a running command still finds its chunks after an upgrade. */
export class Archive {
  readonly count: number;
  readonly #offsets: Buffer;
  readonly #file: number;

  constructor(url: URL) {
    this.#file = openSync(url, 'r');
    this.#offsets = this.#readAt(0, this.#readAt(0, OFFSET_BYTES).readUInt32LE());
    this.count = this.#offsets.length / OFFSET_BYTES - 1;
  }

  static encode(files: readonly Buffer[]): Buffer {
    const offsets = Buffer.alloc((files.length + 1) * OFFSET_BYTES);
    let end = 0;
    for (const [place, { length }] of [offsets, ...files].entries())
      offsets.writeUInt32LE((end += length), place * OFFSET_BYTES);
    return Buffer.concat([offsets, ...files]);
  }

  read(place: number): Buffer {
    const start = this.#offsets.readUInt32LE(place * OFFSET_BYTES);
    return this.#readAt(start, this.#offsets.readUInt32LE((place + 1) * OFFSET_BYTES) - start);
  }

  #readAt(position: number, length: number): Buffer {
    const bytes = Buffer.allocUnsafe(length);
    if (readSync(this.#file, bytes, 0, length, position) < length)
      throw new Error('a file in dist/precompiled is incomplete; install quorate again');
    return bytes;
  }
}

export class ScriptLoader {
  /** The scripts that have been loaded, by their place. */
  readonly compiled = new Map<number, Script>();
  readonly #loaded = new Map<string, Exports>();
  readonly #require = createRequire(SCRIPTS);
  readonly #scripts: Archive;
  readonly #caches: Archive | undefined;

  constructor(scripts: Archive, caches?: Archive) {
    this.#scripts = scripts;
    this.#caches = caches;
  }

  /** Returns the exports of a chunk, a library or a built-in module. */
  readonly load = (path: string): Exports => {
    const exports = this.#loaded.get(path) ?? this.#loadAnew(path);
    this.#loaded.set(path, exports);
    return exports;
  };

  #loadAnew(path: string): Exports {
    if (path.startsWith(ON_FIRST_USE))
      return onFirstUse(() => this.load(path.slice(ON_FIRST_USE.length)));
    const place = Number(path);
    return Number.isNaN(place) ? (this.#require(path) as Exports) : this.#run(place);
  }

  #run(place: number): Exports {
    const cachedData = this.#caches?.read(place);
    const script = new vm.Script(
      this.#scripts.read(place).toString('latin1'),
      cachedData && { cachedData },
    );
    this.compiled.set(place, script);
    return (script.runInThisContext() as Chunk)(this.load, this.#require, SCRIPTS.href);
  }
}

/** Each export becomes an ordinary property when it is first read, so later reads do not pass the proxy. */
function onFirstUse(load: () => Exports): Exports {
  const get = (_target: object, name: PropertyKey, exports: object): unknown => {
    const value = name === DEFAULT ? defaultOf(load()) : load()[name];
    Object.defineProperty(exports, name, { value });
    return value;
  };
  return Object.create(new Proxy({}, { get })) as Exports;
}

function defaultOf(exports: Exports): unknown {
  return exports[Symbol.toStringTag] === 'Module' ? exports['default'] : exports;
}
