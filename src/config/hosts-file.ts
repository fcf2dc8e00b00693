/**
 * Parses a hosts file: YAML 1.2, which includes JSON. Two layouts are read, and keys of other programs are skipped.
 *
 * ```yaml
 * known_hosts:                    hosts:
 *   - name: node-1                  node-1:
 *     host: 100.64.0.1                tailscale_ip: 100.64.0.1
 *     fallback_host: 203.0.113.1      ssh_host: 203.0.113.1
 *     port: 8770                      p2p_port: 8770
 *     p2p_voter: true                 p2p_voter: true
 * ```
 *
 * Every scalar is read as text and parsed like a setting, so the name `007` keeps its zeros, and `yes` means true.
 */
import { LineCounter, parseDocument } from 'yaml';
import type { z } from 'zod';
import { distance } from '../base/nearest.ts';
import type { SettingError } from './setting.ts';
import type { TextFile } from './text-file.ts';
import { count, flag, host, identifier, identifiers, parseHost } from './values.ts';

/** A machine of a hosts file. A field that the file leaves out is missing. */
export interface Host {
  readonly name: string;
  readonly host?: string;
  readonly fallbackHost?: string;
  /** The HTTP port. */
  readonly port?: number;
  readonly raftPort?: number;
  readonly isVoter?: boolean;
  readonly isRetired?: boolean;
}

export interface HostsFile {
  readonly path: string;
  readonly hosts: readonly Host[];
  /** The list `p2p_voters`, which takes precedence over the flags of the hosts. */
  readonly voters: readonly string[] | undefined;
  readonly faults: readonly SettingError[];
}

const EXAMPLE = 'known_hosts: [{ name: node-1, host: 10.0.0.1, port: 8770, p2p_voter: true }]';
const PORT = count(1, 65_535);
/** The spellings of null in YAML. */
const NULL = /^(?:~|null|Null|NULL|)$/;
/** Keys whose misspelling would silently change who votes or how a machine is reached. */
const GUARDED_KEYS = ['p2p_voter', 'fallback_host', 'raft_port', 'port'];

type Mapping = ReadonlyMap<unknown, unknown>;
type Path = readonly unknown[];

/** A value of the document, with the keys that lead to it. */
interface Located {
  readonly path: Path;
  readonly value: unknown;
}

export function parseHostsFile(file: TextFile): HostsFile {
  return new HostsReader(file).read();
}

class HostsReader {
  readonly #path: string;
  readonly #lines = new LineCounter();
  readonly #document: ReturnType<typeof parseDocument>;
  readonly #faults: SettingError[] = [];

  constructor({ path, text }: TextFile) {
    this.#path = path;
    this.#document = parseDocument(text.replaceAll(/\r\n?/g, '\n').replaceAll('\u00a0', ' '), {
      schema: 'failsafe',
      merge: true,
      prettyErrors: false,
      lineCounter: this.#lines,
    });
  }

  read(): HostsFile {
    const root = { path: [], value: this.#content() };
    const hosts = entriesOf(root).flatMap((entry) => this.#host(entry));
    if (hosts.length + this.#faults.length === 0)
      this.#fail(this.#path, 'lists no machines under known_hosts or hosts', EXAMPLE);
    this.#checkUnique(hosts);
    const voters = this.#voters(fieldOf(root, 'p2p_voters'));
    return { path: this.#path, hosts, voters, faults: this.#faults };
  }

  #content(): unknown {
    const [error] = this.#document.errors;
    if (error !== undefined) {
      const problem = error.code === 'MULTIPLE_DOCS' ? 'it has a second document' : error.message;
      return this.#fail(this.#placeAt(error.pos[0]), `is not valid YAML: ${problem}`);
    }
    try {
      return this.#document.toJS({ mapAsMap: true, maxAliasCount: 10_000 });
    } catch (fault) {
      return this.#fail(this.#path, `is not valid YAML: ${(fault as Error).message}`);
    }
  }

  #host(entry: Located): readonly Host[] {
    this.#checkKeys(entry);
    const name = this.#nameOf(entry);
    const fields = {
      ...this.#addressesOf(entry),
      port: this.#field(entry, PORT, 'port', 'p2p_port'),
      raftPort: this.#field(entry, PORT, 'raft_port'),
      isVoter: this.#field(entry, flag, 'p2p_voter', 'voter'),
      isRetired: this.#isRetired(entry) || undefined,
    };
    const given = Object.entries(fields).filter(([, value]) => value !== undefined);
    return name === undefined ? [] : [{ name, ...Object.fromEntries(given) }];
  }

  /** Returns the key of an entry in a mapping, or the `name` of an entry in a list. */
  #nameOf(entry: Located): string | undefined {
    const key = entry.path.at(-1);
    if (typeof key === 'string') return this.#parse({ ...entry, value: key }, identifier);
    const named = fieldOf(entry, 'name', 'node_id');
    if (named !== undefined) return this.#parse(named, identifier);
    const problem = 'lists a machine without a name; give its NODE_ID as name';
    return this.#fail(this.#placeOf(entry.path), problem, EXAMPLE);
  }

  #addressesOf(entry: Located): Record<'host' | 'fallbackHost', string | undefined> {
    const first = this.#field(entry, host, 'host', 'tailscale_ip');
    const ssh = sshHostOf(entry);
    return {
      host: first ?? ssh,
      fallbackHost: this.#field(entry, host, 'fallback_host') ?? ssh,
    };
  }

  #isRetired(entry: Located): boolean {
    const status = String(fieldOf(entry, 'status')?.value);
    return (
      /^(?:retired|terminated)$/i.test(status) || this.#field(entry, flag, 'p2p_enabled') === false
    );
  }

  #voters(listed: Located | undefined): readonly string[] | undefined {
    if (listed === undefined) return undefined;
    const { path, value } = listed;
    return this.#parse(
      { path, value: Array.isArray(value) ? value.join(',') : value },
      identifiers,
    );
  }

  #field<Value>(entry: Located, schema: z.ZodType<Value>, ...keys: string[]): Value | undefined {
    const field = fieldOf(entry, ...keys);
    return field && this.#parse(field, schema);
  }

  #parse<Value>({ path, value }: Located, schema: z.ZodType<Value>): Value | undefined {
    const name = `${String(path.at(-1))} at ${this.#placeOf(path)}`;
    if (typeof value !== 'string') return this.#fail(name, 'takes one value');
    const { data, error } = schema.safeParse(value);
    if (error === undefined) return data;
    const reasons = error.issues.map(({ message }) => message).join(', ');
    return this.#fail(name, `is ${JSON.stringify(value)}, which ${reasons}`);
  }

  #checkKeys({ path, value }: Located): void {
    for (const key of mappingOf(value).keys()) {
      const meant = GUARDED_KEYS.find((known) => isMisspelled(normalize(key), known));
      const name = `${JSON.stringify(key)} at ${this.#placeOf([...path, key])}`;
      if (meant !== undefined) this.#fail(name, `is not a known key; did you mean ${meant}?`);
    }
  }

  #checkUnique(hosts: readonly Host[]): void {
    const names = hosts.map(({ name }) => name);
    for (const name of new Set(names.filter((each, at) => names.indexOf(each) < at)))
      this.#fail(this.#path, `lists ${name} more than once; every machine has a name of its own`);
  }

  /** Returns the line of a value. A value that an alias supplies has no node, so its entry stands in. */
  #placeOf(path: Path): string {
    if (path.length === 0) return this.#path;
    const { range } = (this.#document.getIn(path, true) ?? {}) as { range?: [number] };
    return range === undefined ? this.#placeOf(path.slice(0, -1)) : this.#placeAt(range[0]);
  }

  #placeAt(offset: number): string {
    return `line ${this.#lines.linePos(offset).line} of ${this.#path}`;
  }

  #fail(name: string, problem: string, example = ''): undefined {
    this.#faults.push({ name, problem, example });
    return undefined;
  }
}

function mappingOf(value: unknown): Mapping {
  return value instanceof Map ? value : new Map();
}

/** Converts a key such as `fallback-host` or `fallbackHost` to `fallback_host`. */
function normalize(key: unknown): string {
  return String(key)
    .replaceAll(/(?<=[a-z])(?=[A-Z])|[- ]/g, '_')
    .toLowerCase();
}

/** A short key is near many words, so only its letters in another order count as a misspelling. */
function isMisspelled(key: string, known: string): boolean {
  if (key === known) return false;
  const sorted = (word: string): string => word.split('').sort().join('');
  return known.length > 4 ? distance(key, known) <= 2 : sorted(key) === sorted(known);
}

/** Returns the first of the keys that has a value. */
function fieldOf({ path, value }: Located, ...keys: readonly string[]): Located | undefined {
  const fields = [...mappingOf(value)].filter(([, each]) => !isNull(each));
  const [found] = keys.flatMap((wanted) => fields.filter(([key]) => normalize(key) === wanted));
  return found && { path: [...path, found[0]], value: found[1] };
}

function isNull(value: unknown): boolean {
  return value === null || (typeof value === 'string' && NULL.test(value));
}

function entriesOf(root: Located): readonly Located[] {
  const lists = Array.isArray(root.value)
    ? [root]
    : ['known_hosts', 'hosts'].flatMap((key) => fieldOf(root, key) ?? []);
  return lists.flatMap(({ path, value }) => {
    const entries = Array.isArray(value) ? [...value.entries()] : [...mappingOf(value)];
    return entries.map(([key, entry]: [unknown, unknown]) => ({
      path: [...path, key],
      value: entry,
    }));
  });
}

/** Returns the host of `ssh_host`, which may name a user. It serves other programs, so a bad value is no error. */
function sshHostOf(entry: Located): string | undefined {
  const value = fieldOf(entry, 'ssh_host')?.value;
  return typeof value === 'string' ? parseHost(value.replace(/^.*@/, '')) : undefined;
}
