/**
 * `quorate log follow` prints entries as they are committed, until it is stopped. It reconnects after a lost
 * connection, to another node if necessary. With a bookmark file, the next run resumes after the last printed entry.
 */
import { readFile, rename, writeFile } from 'node:fs/promises';
import type { LogEntry, QuorateError } from '../../client/client.ts';
import type { LogRange } from '../../client/calls/types.ts';
import { CommandError, EXIT, type Exit } from '../terminal/exit.ts';
import type { ConnectionFlags, OutputFlags } from '../terminal/declare.ts';
import type { Invocation } from '../terminal/screen.ts';
import { escapeControls, formatJson } from '../../base/terminal-text.ts';
import { withService, type Service } from '../terminal/connection.ts';
import { formatRow, hasSubject } from './entry-table.ts';
import { assertTimeOrder, isSearch, type SearchFlags, searchFlagsOf } from './search-options.ts';
import { SearchProgress } from './search-progress.ts';

export interface FollowOptions extends ConnectionFlags, OutputFlags, SearchFlags {
  readonly type?: readonly string[];
  readonly group?: string;
  /** The index to start after. If undefined, only new entries are printed. */
  readonly after?: number;
  /** The history id of the entry at `after`. */
  readonly history?: string;
  /** A file that stores the index and history id of the last printed entry. */
  readonly bookmark?: string;
}

/** Minimum interval between bookmark writes. After a crash, the entries since the last write are printed again. */
const BOOKMARK_MS = 250;

export async function followLog(invocation: Invocation, options: FollowOptions): Promise<Exit> {
  assertTimeOrder(options);
  const stop = new AbortController();
  // The process exits after this command, so the listeners need not be removed.
  for (const signal of ['SIGTERM', 'SIGINT']) process.once(signal, () => stop.abort());
  try {
    await withService(invocation, options, (service) => follow(service, options, stop.signal));
  } catch (error) {
    if (!stop.signal.aborted) throw error;
  }
  return EXIT.fine;
}

async function follow(
  service: Service,
  options: FollowOptions,
  signal: AbortSignal,
): Promise<void> {
  const { client, call } = service;
  const { group } = options;
  // Fail fast if no node is reachable or the group does not exist.
  const { applied } = await client.log.stats(group === undefined ? {} : { group }, call);
  const bookmark = await Bookmark.open(options);
  const follower = new Follower({ service, options, bookmark, signal, head: applied });
  try {
    await follower.run();
  } finally {
    await bookmark.save();
  }
}

interface FollowerParts {
  readonly service: Service;
  readonly options: FollowOptions;
  readonly bookmark: Bookmark;
  readonly signal: AbortSignal;
  /** The newest entry at the start. */
  readonly head: number;
}

/** How long after `--until` the stream stays open, for entries that are stamped but not yet committed. */
const SETTLE_MS = 1000;
const CHECK_MS = 100;

class Follower {
  readonly #parts: FollowerParts;
  readonly #progress: SearchProgress;
  /** Addresses whose `no-leader` error has been printed since the last entry. */
  readonly #reported = new Set<string>();

  constructor(parts: FollowerParts) {
    this.#parts = parts;
    this.#progress = new SearchProgress(parts.service.screen, parts.head);
  }

  async run(): Promise<void> {
    const { options, signal } = this.#parts;
    try {
      await this.#findStart();
      await (options.until === undefined ? this.#stream(signal) : this.#streamUntil(options.until));
    } finally {
      this.#progress.clear();
    }
  }

  /** Lets the node skip to the first match. A cursor with a history stays, because the stream has to check it. */
  async #findStart(): Promise<void> {
    const { options, bookmark } = this.#parts;
    const { after, history } = bookmark.cursor;
    if (after === undefined && options.since === undefined) return this.#startAtHead();
    if (history === undefined) await this.#skipToMatch();
  }

  async #startAtHead(): Promise<void> {
    const { options, bookmark, head } = this.#parts;
    if (options.until === undefined) return;
    if (options.until < Date.now())
      throw new CommandError(
        EXIT.usage,
        '--until is in the past; add --since or --after, or write a later date',
      );
    await bookmark.move({ index: head });
  }

  async #skipToMatch(): Promise<void> {
    if (!isSearch(this.#parts.options)) return;
    for await (const {
      items: [match],
      covered,
    } of this.#search(1)) {
      if (match !== undefined) return this.#parts.bookmark.move({ index: match.index - 1 });
      await this.#parts.bookmark.move({ index: covered });
      this.#progress.at(covered);
    }
  }

  /** Streams until the time has passed, and then fetches what the stream has not delivered yet. */
  async #streamUntil(until: number): Promise<void> {
    const { bookmark } = this.#parts;
    if (Date.now() < until) await this.#streamWhile(() => Date.now() < until + SETTLE_MS);
    for await (const { items } of this.#search(1000))
      for (const entry of items) await this.#take({ ...entry, history: bookmark.cursor.history });
  }

  async #streamWhile(isOpen: () => boolean): Promise<void> {
    const over = new AbortController();
    const timer = setInterval(() => {
      if (this.#parts.signal.aborted || !isOpen()) over.abort();
    }, CHECK_MS);
    try {
      await this.#stream(over.signal);
    } catch (error) {
      if (!over.signal.aborted) throw error;
    } finally {
      clearInterval(timer);
    }
  }

  #search(limit: number): AsyncGenerator<LogRange> {
    const { service, options, bookmark, signal } = this.#parts;
    const search = {
      ...searchFlagsOf(options),
      group: options.group,
      types: options.type,
      after: bookmark.cursor.after,
      limit,
    };
    return service.client.log.searchPages(search, { ...service.call, signal });
  }

  async #stream(signal: AbortSignal): Promise<void> {
    const { service, options, bookmark } = this.#parts;
    const { group, type: types, until = Infinity } = options;
    const onRetry = (error: QuorateError, url: string): void => this.#report(error, url);
    for await (const entry of service.client.subscribe({
      ...bookmark.cursor,
      types,
      group,
      signal,
      onRetry,
    })) {
      this.#reported.clear();
      if (entry.at > until) return;
      await this.#take(entry);
    }
  }

  async #take(entry: LogEntry & BookmarkPosition): Promise<void> {
    const { service, options, bookmark } = this.#parts;
    const whole = await this.#withSubjects(entry);
    if (matches(whole, options)) {
      this.#progress.clear();
      const { screen } = service;
      const line =
        options.output === 'table'
          ? formatRow(whole, { screen, subject: options.subject, hasTerm: false })
          : formatJson(entry);
      await screen.write(`${line}\n`);
    } else this.#progress.at(entry.index);
    await bookmark.move(entry);
  }

  /** A stream shortens long entries. Fetches the complete entry if its subjects decide whether it is printed. */
  async #withSubjects(entry: LogEntry): Promise<LogEntry> {
    const { service, options } = this.#parts;
    if (entry.left_out === undefined || options.subject === undefined) return entry;
    const reading = { ...service.call, minIndex: entry.index };
    return (await service.client.log.get(entry.index, { group: options.group }, reading)) ?? entry;
  }

  #report({ code, detail }: QuorateError, url: string): void {
    if (code !== 'no-leader' || this.#reported.has(url)) return;
    this.#reported.add(url);
    this.#parts.service.screen.printStderr(`${url}: ${escapeControls(detail)}. Trying again.`);
  }
}

function matches(entry: LogEntry, { subject, actor, since }: SearchFlags): boolean {
  return [
    since === undefined || entry.at >= since,
    [undefined, entry.actor].includes(actor),
    subject === undefined || hasSubject(entry, subject),
  ].every(Boolean);
}

/** The position of a printed entry. */
interface BookmarkPosition {
  readonly index: number;
  readonly history?: string | undefined;
}

/**
 * Stores the position in a file, as index and history id (`1234 7d0c…`), or as the index alone if the history is
 * unknown.
 */
class Bookmark {
  readonly #path: string | undefined;
  #place: BookmarkPosition | undefined;
  #savedAt = 0;
  #saved: BookmarkPosition | undefined;

  private constructor(path: string | undefined, place: BookmarkPosition | undefined) {
    this.#path = path;
    this.#place = place;
    this.#saved = place;
  }

  /** Loads the bookmark. A stored position takes precedence over `--after`, which applies only to the first run. */
  static async open({ bookmark, after: index, history }: FollowOptions): Promise<Bookmark> {
    const kept = bookmark === undefined ? undefined : await readBookmark(bookmark);
    const first = index === undefined ? undefined : { index, history };
    return new Bookmark(bookmark, kept ?? first);
  }

  /** The position to subscribe from. Without an index, the subscription delivers only new entries. */
  get cursor(): { readonly after: number | undefined; readonly history: string | undefined } {
    return { after: this.#place?.index, history: this.#place?.history };
  }

  async move(place: BookmarkPosition): Promise<void> {
    this.#place = place;
    if (performance.now() - this.#savedAt >= BOOKMARK_MS) await this.save();
  }

  async save(): Promise<void> {
    if (this.#path === undefined || this.#place === this.#saved) return;
    const partial = `${this.#path}.partial`;
    await writeFile(partial, `${textOf(this.#place)}\n`).catch((error: Error) => {
      throw new CommandError(
        EXIT.usage,
        `--bookmark ${this.#path} cannot be written: ${error.message}; check its directory and permissions`,
      );
    });
    await rename(partial, this.#path);
    this.#saved = this.#place;
    this.#savedAt = performance.now();
  }
}

function textOf(place: BookmarkPosition | undefined): string {
  return [place?.index, place?.history].filter((part) => part !== undefined).join(' ');
}

async function readBookmark(path: string): Promise<BookmarkPosition | undefined> {
  const text = await readFile(path, 'utf8').catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return undefined;
    throw new CommandError(
      EXIT.usage,
      `${path} cannot be read: ${error.message}; check the path and its permissions`,
    );
  });
  if (text === undefined) return undefined;
  const [, index, history] = /^(\d{1,15})(?: (\S{1,300}))?$/.exec(text.trim()) ?? [];
  if (index !== undefined) return { index: Number(index), history };
  throw new CommandError(EXIT.usage, `${path} is no bookmark; name a new file, or delete it`);
}
