/** The forms that typed calls have in common: commands, reads, lists, and their options. */
import { checkOptions } from './checks.ts';
import type { Call, CallOptions, CommandCall, Requests } from './requests.ts';
import { QuorateError } from './errors.ts';
import type { Shortcut } from './proposal.ts';
import type { Page, Written } from './types.ts';

export interface WriteOptions extends CallOptions {
  /** The idempotency key; by default the client generates one. Pass one to repeat a call, also that of another process. */
  readonly key?: string | undefined;
  /** Only if it has not changed since this index; `absent`: only if it does not exist. */
  readonly ifMatch?: number | 'absent' | undefined;
  /** Decides without writing anything. */
  readonly dryRun?: boolean | undefined;
}

export interface ReadOptions extends CallOptions {
  /** `local` takes the nearest answer, which may be old; else the answer holds every command that was answered. */
  readonly consistency?: 'linearizable' | 'local' | undefined;
  /** Waits until this entry is applied where it is read. */
  readonly minIndex?: number | undefined;
}

export interface ListOptions extends ReadOptions {
  /** Items of a page, up to 1000. */
  readonly limit?: number | undefined;
  /** The `cursor` of the page before. */
  readonly cursor?: string | undefined;
}

/** Options of the client's own calls. */
export type CommandOptions = WriteOptions & Pick<CommandCall, 'waitMs' | 'onUnknown'>;

/** Every release reads these tables over a websocket. */
const STREAMED_READS = /^\/v1\/(?:work|queues|locks|assignments)(?:\/|$)/;

type Query = NonNullable<Call['query']>;

/** Of all kinds of calls: one object may serve reads and writes. */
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

  /** The same calls, to another group than `main`. */
  in(group: string | undefined): Calls {
    return new Calls(this.#requests, group);
  }

  /** Sends one command. Its body is its fields without those of the path. */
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

  /** As `command`, for a POST that has a shortcut. Conditions, keys and dry runs need the headers and the query of a call. */
  async frequent(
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

  /** Sends a request that writes no entry, and so needs no session. */
  async post<Answer>(path: string, body: object, options: CallOptions = {}): Promise<Answer> {
    checkOptions(options, OPTIONS);
    return this.#requests.json({ method: 'POST', path, body }, options);
  }

  async read<Answer>(
    path: string,
    { consistency, minIndex, waitMs, ...options }: ReadOptions & Pick<Call, 'waitMs'> = {},
    query: Query = {},
  ): Promise<Answer> {
    checkOptions(options, OPTIONS);
    const asked = { group: this.#group, ...query, consistency, min_index: minIndex };
    const call = { method: 'GET', path, query: asked, waitMs } as const;
    return STREAMED_READS.test(path)
      ? this.#requests.streamed(call, options)
      : this.#requests.json(call, options);
  }

  /** What a path has besides JSON. */
  async bytes(
    path: string,
    { consistency, minIndex, ...options }: ReadOptions = {},
    query: Query = {},
  ): Promise<Buffer> {
    const headers = { accept: 'application/octet-stream' };
    const asked = { ...query, consistency, min_index: minIndex };
    const call = { method: 'GET', path, query: asked, headers } as const;
    const { body } = await this.#requests.reply(call, options);
    return Buffer.from(body);
  }

  /** @returns undefined where there is no such thing */
  async find<Answer>(path: string, options?: ReadOptions): Promise<Answer | undefined> {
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

  /** Every item, page by page. */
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
}

function needsCall({ key, ifMatch, dryRun }: WriteOptions): boolean {
  return key !== undefined || ifMatch !== undefined || dryRun === true;
}

function trueOrNothing(flag: boolean | undefined): true | undefined {
  return flag === true ? true : undefined;
}

/** A command by name has its group in the body. */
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

/** A path of the service; its names are escaped. */
export function path(parts: TemplateStringsArray, ...names: readonly string[]): string {
  return names.reduce((text, name, at) => text + partOf(name) + parts[at + 1], String(parts[0]));
}

/** `fetch` would take `.` and `..` out of the path. A missing name stays empty, so that the service refuses it. */
function partOf(name: string | number | undefined): string {
  return typeof name === 'string' && PLAIN_NAME.test(name) ? name : escaped(name);
}

const PLAIN_NAME = /^\w[\w.-]*$/;

function escaped(name: string | number | undefined): string {
  // Half a character becomes U+FFFD.
  const text = Buffer.from(String(name ?? '')).toString();
  return /^(?:\.\.?$|~)/.test(text) ? `~${encodeURIComponent(text)}` : encodeURIComponent(text);
}
