/** The position of `quorate log follow`, which `--bookmark` keeps in a file. */
import { readFile, rename, writeFile } from 'node:fs/promises';
import type { JobGroupsPosition, LogPosition } from '../../client/client.ts';
import { tryParseJson } from '../../client/connection/failures.ts';
import { CommandError, EXIT } from '../terminal/exit.ts';

/** Minimum interval between bookmark writes. After a crash, the entries since the last write are printed again. */
const BOOKMARK_MS = 250;

interface BookmarkFormat<Position> {
  readonly write: (position: Position) => string;
  /** Returns undefined if the text is not in this format. */
  readonly read: (text: string) => Position | undefined;
}

/** The index and history id (`1234 7d0c…`), or the index alone if the history is unknown. */
export const LOG_BOOKMARK: BookmarkFormat<LogPosition> = {
  write: ({ index, history }) => (history === undefined ? String(index) : `${index} ${history}`),
  read: (text) => {
    const [, index, history] = /^(\d{1,15})(?: (\S{1,300}))?$/.exec(text) ?? [];
    return index === undefined ? undefined : { index: Number(index), history };
  },
};

export const JOB_GROUPS_BOOKMARK: BookmarkFormat<JobGroupsPosition> = {
  write: (position) => JSON.stringify(position),
  read: (text) => (text.startsWith('{') ? (tryParseJson(text) as JobGroupsPosition) : undefined),
};

export class Bookmark<Position> {
  readonly #format: BookmarkFormat<Position>;
  readonly #path: string | undefined;
  #position: Position | undefined;
  #savedAt = 0;
  #saved: Position | undefined;

  private constructor(
    format: BookmarkFormat<Position>,
    path: string | undefined,
    position: Position | undefined,
  ) {
    this.#format = format;
    this.#path = path;
    this.#position = position;
    this.#saved = position;
  }

  /** Loads the bookmark. A stored position takes precedence over `first`, which applies only to the first run. */
  static async open<Position>(
    format: BookmarkFormat<Position>,
    path: string | undefined,
    first?: Position,
  ): Promise<Bookmark<Position>> {
    const kept = path === undefined ? undefined : await readBookmark(format, path);
    return new Bookmark(format, path, kept ?? first);
  }

  get position(): Position | undefined {
    return this.#position;
  }

  async move(position: Position): Promise<void> {
    this.#position = position;
    if (performance.now() - this.#savedAt >= BOOKMARK_MS) await this.save();
  }

  async save(): Promise<void> {
    if (this.#path === undefined || this.#position === this.#saved) return;
    const partial = `${this.#path}.partial`;
    const text = this.#format.write(this.#position as Position);
    await writeFile(partial, `${text}\n`).catch((error: Error) => {
      throw new CommandError(
        EXIT.usage,
        `--bookmark ${this.#path} cannot be written: ${error.message}; check its directory and permissions`,
      );
    });
    await rename(partial, this.#path);
    this.#saved = this.#position;
    this.#savedAt = performance.now();
  }
}

async function readBookmark<Position>(
  format: BookmarkFormat<Position>,
  path: string,
): Promise<Position | undefined> {
  const text = await readFile(path, 'utf8').catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return undefined;
    throw new CommandError(
      EXIT.usage,
      `${path} cannot be read: ${error.message}; check the path and its permissions`,
    );
  });
  if (text === undefined) return undefined;
  const position = format.read(text.trim());
  if (position !== undefined) return position;
  throw new CommandError(
    EXIT.usage,
    `${path} is no bookmark of this group; name a new file, or delete it`,
  );
}
