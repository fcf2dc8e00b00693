/** Shared request helpers for the typed client methods: commands, reads, paged lists and their options. */
import type { Call, CallOptions } from '../connection/call.ts';
import { checkOptions } from '../connection/checks.ts';
import type { CommandCall, Requests } from '../connection/requests.ts';
import { type PastOptions, pastQuery } from '../connection/past.ts';
import { QuorateError } from '../connection/errors.ts';
import type { Shortcut } from '../connection/shortcut.ts';
import { formatQuery } from '../connection/retrying-call.ts';
import type { LogRange, Page, Written } from './types.ts';
import { type Watch, watchList, type WatchOptions } from './watch.ts';
import { completeEntry, WHOLE_ENTRIES } from './whole-entry.ts';

export interface WriteOptions extends CallOptions {
  /**
   * The idempotency key. By default the client generates one. Pass the key of an earlier call to retry that call, even
   * from another process.
   */
  readonly key?: string | undefined;
  /**
   * Writes only if the resource has not changed since this index. With `absent`, writes only if the resource does not
   * exist.
   */
  readonly ifMatch?: number | 'absent' | undefined;
  /** Evaluates the command without writing anything. */
  readonly dryRun?: boolean | undefined;
}

export interface ReadOptions extends CallOptions {
  /**
   * A `local` read is served by the receiving node and may be stale. A `linearizable` read reflects every acknowledged
   * command.
   */
  readonly consistency?: 'linearizable' | 'local' | undefined;
  /** Makes the serving node wait until it has applied this index. */
  readonly minIndex?: number | undefined;
  /**
   * Reads the state after this entry. The call goes on while the node rebuilds that state, for up to nine minutes unless
   * the call has its own `timeoutMs`.
   */
  readonly at?: number | undefined;
  /** Like `at`, for a time. A number is in milliseconds since 1970. */
  readonly atTime?: Date | number | undefined;
  /** Called about once a second while the node rebuilds the past. */
  readonly onProgress?: PastOptions['onProgress'];
}

export interface ListOptions extends ReadOptions {
  /** The number of items per page, up to 1000. */
  readonly limit?: number | undefined;
  /** The `cursor` of the previous page. */
  readonly cursor?: string | undefined;
}

/** Write options, plus the options that only the client itself uses. */
export type CommandOptions = WriteOptions & Pick<CommandCall, 'waitMs' | 'onUnknown'>;

/** Paths that nodes of every release serve over a websocket. */
const STREAMED_READS = /^\/v1\/(?:work|queues|locks|assignments)(?:\/|$)/;

type Query = NonNullable<Call['query']>;
type CallParts = Pick<Call, 'waitMs' | 'headers'>;

/** The option names of all kinds of calls, so that a caller can pass one object to both reads and writes. */
const OPTIONS = [
  'signal',
  'timeoutMs',
  'retry',
  'key',
  'ifMatch',
  'dryRun',
  'consistency',
  'minIndex',
  'limit',
  'cursor',
] satisfies (keyof (WriteOptions & ListOptions))[];

export class Calls {
  readonly #requests: Requests;
  readonly #group: string | undefined;

  constructor(requests: Requests, group?: string) {
    this.#requests = requests;
    this.#group = group;
  }

  /** Returns a `Calls` that targets `group` instead of `main`. */
  in(group: string | undefined): Calls {
    return new Calls(this.#requests, group);
  }

  /** Sends one command. `body` holds the command's fields, except those in the path. */
  async command<Answer = Written>(
    method: 'PUT' | 'POST' | 'DELETE',
    path: string,
    body: object,
    { key, ifMatch, dryRun, waitMs, onUnknown, ...options }: CommandOptions = {},
  ): Promise<Answer> {
    checkOptions(options, OPTIONS);
    const query = { group: this.#group, dry_run: trueOrNothing(dryRun) };
    const headers = { ...keyHeader(key), ...conditionOf(ifMatch) };
    const group = groupOf(path, body, this.#group);
    const call = { method, path, query, body, headers, waitMs, group, onUnknown };
    return key === undefined && query.dry_run === undefined
      ? this.#requests.command(call, options)
      : this.#requests.streamed(call, options);
  }

  /**
   * Like `command`, for a POST that has a `Shortcut`. Skips the shortcut for conditions, explicit keys and dry runs,
   * which need headers or a query.
   */
  async commandWithShortcut(
    path: string,
    body: object,
    shortcut: Shortcut,
    options: CommandOptions = {},
  ): Promise<Written> {
    if (needsCall(options)) return this.command('POST', path, body, options);
    const { onUnknown, ...others } = options;
    checkOptions(others, OPTIONS);
    return this.#requests.command(
      { method: 'POST', path, body, group: undefined, shortcut, onUnknown },
      options,
    );
  }

  /** Sends a request that writes no log entry and therefore needs no session. */
  async post<Answer>(
    path: string,
    body: object,
    { waitMs, ...options }: CallOptions & Pick<Call, 'waitMs'> = {},
  ): Promise<Answer> {
    checkOptions(options, OPTIONS);
    return this.#requests.json({ method: 'POST', path, body, waitMs }, options);
  }

  async read<Answer>(
    path: string,
    { at, atTime, onProgress, ...options }: ReadOptions & CallParts = {},
    query: Query = {},
  ): Promise<Answer> {
    if ([at, atTime].every((given) => given === undefined))
      return this.#readPresent(path, options, query);
    return this.readPast(path, { ...options, onProgress }, { ...query, ...pastQuery(at, atTime) });
  }

  /** Reads a path whose query names an index or a time, and waits while the node rebuilds that state. */
  async readPast<Answer>(
    path: string,
    { consistency, minIndex, onProgress, headers = {}, ...options }: ReadOptions & CallParts,
    query: Query,
  ): Promise<Answer> {
    checkOptions(options, OPTIONS);
    const asked = { group: this.#group, ...query, consistency, min_index: minIndex };
    return this.#requests.past(
      { method: 'GET', path, query: asked, headers },
      { ...options, onProgress },
    );
  }

  async #readPresent<Answer>(
    path: string,
    { consistency, minIndex, waitMs, headers = {}, ...options }: ReadOptions & CallParts,
    query: Query,
  ): Promise<Answer> {
    checkOptions(options, OPTIONS);
    const asked = { group: this.#group, ...query, consistency, min_index: minIndex };
    const call = { method: 'GET', path, query: asked, waitMs, headers } as const;
    return STREAMED_READS.test(path)
      ? this.#requests.streamed(call, options)
      : this.#requests.json(call, options);
  }

  /** Reads a range of a log, with complete entries. */
  async entries(path: string, query: Query, options: ReadOptions & CallParts): Promise<LogRange> {
    const range = await this.read<LogRange>(path, { ...options, headers: WHOLE_ENTRIES }, query);
    const { signal, timeoutMs } = options;
    const items = [];
    for (const entry of range.items)
      items.push(await completeEntry(this.#requests, entry, { signal, timeoutMs }));
    return { ...range, items };
  }

  /** Reads the binary representation of a path. */
  async bytes(
    path: string,
    { consistency, minIndex, at, atTime, ...options }: ReadOptions = {},
    query: Query = {},
  ): Promise<Buffer> {
    const headers = { accept: 'application/octet-stream' };
    const asked = { ...query, ...pastQuery(at, atTime), consistency, min_index: minIndex };
    const call = { method: 'GET', path, query: asked, headers } as const;
    const { body } = await this.#requests.reply(call, options);
    return Buffer.from(body);
  }

  /** Like `read`, but returns undefined on `not-found`. */
  async find<Answer>(path: string, options?: ReadOptions & CallParts): Promise<Answer | undefined> {
    try {
      return await this.read<Answer>(path, options);
    } catch (error) {
      if (error instanceof QuorateError && error.code === 'not-found') return undefined;
      throw error;
    }
  }

  page<Item>(path: string, query: Query, options: ListOptions = {}): Promise<Page<Item>> {
    const { limit, cursor } = options;
    return this.read(path, options, { ...query, limit, cursor });
  }

  /** Iterates over all items, fetching one page at a time. */
  async *each<Item>(path: string, query: Query, options: ListOptions = {}): AsyncGenerator<Item> {
    let cursor: string | null | undefined = options.cursor;
    do {
      const page: Page<Item> = await this.page(path, query, {
        ...options,
        cursor: cursor ?? undefined,
      });
      yield* page.items;
      ({ cursor } = page);
    } while (cursor !== null);
  }

  watch<Row>(path: string, query: Query, options: WatchOptions = {}): Watch<Row> {
    const list = `${path}${formatQuery({ group: this.#group, ...query })}`;
    return watchList(this.#requests.streams, list, options);
  }
}

function needsCall({ key, ifMatch, dryRun }: WriteOptions): boolean {
  return key !== undefined || ifMatch !== undefined || dryRun === true;
}

function trueOrNothing(flag: boolean | undefined): true | undefined {
  return flag === true ? true : undefined;
}

/** Returns the target group. A request to `/v1/commands` has the group in its body. */
function groupOf(path: string, body: object, group: string | undefined): string | undefined {
  return path === '/v1/commands' ? (body as { readonly group?: string }).group : group;
}

function keyHeader(key: string | undefined): Readonly<Record<string, string>> {
  return key === undefined ? {} : { 'idempotency-key': key };
}

function conditionOf(ifMatch: WriteOptions['ifMatch']): Readonly<Record<string, string>> {
  if (ifMatch === undefined) return {};
  return ifMatch === 'absent' ? { 'if-none-match': '*' } : { 'if-match': `"${ifMatch}"` };
}

/** Template tag that builds a URL path and escapes the interpolated names. */
export function path(parts: TemplateStringsArray, ...names: readonly string[]): string {
  return names.reduce((text, name, at) => text + partOf(name) + parts[at + 1], String(parts[0]));
}

/**
 * Encodes a name as a path segment. `.` and `..` are escaped because `fetch` would remove them. A missing name stays
 * empty, so the service rejects the request.
 */
function partOf(name: string | number | undefined): string {
  return typeof name === 'string' && PLAIN_NAME.test(name) ? name : escapeName(name);
}

const PLAIN_NAME = /^\w[\w.-]*$/;

function escapeName(name: string | number | undefined): string {
  // The round trip through UTF-8 replaces lone surrogates with U+FFFD.
  const text = Buffer.from(String(name ?? '')).toString();
  return /^(?:\.\.?$|~)/.test(text) ? `~${encodeURIComponent(text)}` : encodeURIComponent(text);
}
