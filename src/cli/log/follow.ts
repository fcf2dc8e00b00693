/**
 * `quorate log follow` prints entries as they are committed, until it is stopped. It reconnects after a lost
 * connection, to another node if necessary. With a bookmark file, the next run resumes after the last printed entry.
 */
import { readFile, rename, writeFile } from 'node:fs/promises';
import type { LogEntry, QuorateError, SubscribeOptions } from '../../client/client.ts';
import { CommandError, EXIT, type Exit } from '../terminal/exit.ts';
import type { ConnectionFlags, OutputFlags } from '../terminal/declare.ts';
import type { Invocation, Screen } from '../terminal/screen.ts';
import { truncateToWidth, escapeControls } from '../terminal/text.ts';
import { withService, type Service } from '../terminal/connection.ts';

export interface FollowOptions extends ConnectionFlags, OutputFlags {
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
  const { client, call, screen } = service;
  const { group, type: types } = options;
  // Fail fast if no node is reachable or the group does not exist.
  await client.log.stats(group === undefined ? {} : { group }, call);
  const bookmark = await Bookmark.open(options);
  const lineOf = options.output === 'table' ? tableLine : jsonLine;
  // Addresses whose `no-leader` error has been printed since the last entry.
  const reported = new Set<string>();
  const onRetry = ({ code, detail }: QuorateError, url: string): void => {
    if (code !== 'no-leader' || reported.has(url)) return;
    reported.add(url);
    screen.printStderr(`${url}: ${escapeControls(detail)}. Trying again.`);
  };
  const entries = client.subscribe({ ...bookmark.cursor, types, group, signal, onRetry });
  try {
    for await (const entry of entries) {
      reported.clear();
      await screen.write(`${lineOf(entry, screen)}\n`);
      await bookmark.move(entry);
    }
  } finally {
    await bookmark.save();
  }
}

function jsonLine(entry: LogEntry): string {
  return JSON.stringify(entry);
}

function tableLine(entry: LogEntry, screen: Screen): string {
  const { index, at, type, outcome, data, refusal } = entry;
  const time = new Date(at).toISOString();
  const result = refusal === undefined ? outcome : `${outcome}: ${refusal.code}`;
  const start = `${String(index).padStart(9)}  ${time}  ${type.padEnd(20)}  ${result.padEnd(9)}  `;
  const room = Math.max(20, screen.width - start.length);
  return `${start}${truncateToWidth(escapeControls(JSON.stringify(data)), room)}`;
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
  get cursor(): Pick<SubscribeOptions, 'after' | 'history'> {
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
