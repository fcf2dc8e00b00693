/**
 * `quorate log follow` prints entries as they are committed, until it is stopped. It reconnects after a lost
 * connection, to another node if necessary. With a bookmark file, the next run resumes after the last printed entry.
 */
import { escapeControls } from '../../base/terminal-text.ts';
import type {
  EntryFilter,
  FollowedEntry,
  LogEntry,
  LogPosition,
  LogRange,
} from '../../client/client.ts';
import { startPosition } from '../../client/connection/position.ts';
import { NodeTooOld } from '../../client/connection/reconnect.ts';
import { JOB_GROUPS } from '../../client/events/job-groups.ts';
import { CommandError, EXIT, type Exit } from '../terminal/exit.ts';
import { formatTime } from '../terminal/layout.ts';
import type { Invocation } from '../terminal/screen.ts';
import { withService, type Service } from '../terminal/connection.ts';
import { OutageNotes, reportSeal, runUntilStopped } from '../terminal/following.ts';
import { Bookmark, LOG_BOOKMARK } from './bookmark.ts';
import { hasSubject } from './entry-table.ts';
import { followJobGroups } from './follow-job-groups.ts';
import { type FollowOptions, printEntry } from './follow-options.ts';
import { assertTimeOrder, entryFilterOf, isSearch, type SearchFlags } from './search-options.ts';
import { SearchProgress, trimmedNotice } from './search-progress.ts';

export async function followLog(invocation: Invocation, options: FollowOptions): Promise<Exit> {
  assertTimeOrder(options);
  const follow = options.group === JOB_GROUPS ? followJobGroups : followGroup;
  return runUntilStopped((signal) =>
    withService(invocation, options, (service) => follow(service, options, signal)),
  );
}

async function followGroup(
  service: Service,
  options: FollowOptions,
  signal: AbortSignal,
): Promise<void> {
  const { client, call, screen } = service;
  // Fail fast if no node is reachable or the group does not exist.
  const { applied } = await client.log.stats({ group: options.group }, call);
  const bookmark = await Bookmark.open(LOG_BOOKMARK, options.bookmark, startPosition(options));
  const follower = new Follower({ service, options, bookmark, signal, head: applied });
  try {
    await follower.run();
  } catch (error) {
    reportSeal(screen, error);
  } finally {
    await bookmark.save();
  }
}

interface FollowerParts {
  readonly service: Service;
  readonly options: FollowOptions;
  readonly bookmark: Bookmark<LogPosition>;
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
  readonly #notes: OutageNotes;
  /** The index of the last printed entry. */
  #printed = 0;
  /** The position that was asked for. The stream may begin later, at the first match. */
  readonly #start: LogPosition | undefined;

  constructor(parts: FollowerParts) {
    this.#parts = parts;
    this.#start = parts.bookmark.position;
    this.#notes = new OutageNotes(parts.service.screen);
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
    const { index: after, history } = { ...bookmark.position };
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
    if (Date.now() < until) await this.#streamWhile(() => Date.now() < until + SETTLE_MS);
    await this.#printRest();
  }

  async #printRest(): Promise<void> {
    const { bookmark } = this.#parts;
    const { history } = { ...bookmark.position };
    for await (const { items } of this.#search(1000))
      for (const entry of items) {
        await this.#print({ ...entry, ...(history && { history }) });
        await bookmark.move({ index: entry.index, history });
      }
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

  async *#search(limit: number): AsyncGenerator<LogRange> {
    const { service, options, bookmark, signal } = this.#parts;
    const search = {
      ...entryFilterOf(options),
      until: options.until,
      group: options.group,
      types: options.type,
      after: bookmark.position?.index,
      limit,
    };
    for await (const page of service.client.log.searchPages(search, { ...service.call, signal })) {
      if ('trimmed' in page) this.#note(trimmedNotice(Number(page.oldest)));
      yield page;
    }
  }

  async #stream(signal: AbortSignal): Promise<void> {
    const { options } = this.#parts;
    try {
      await this.#subscribe(entryFilterOf(options), signal);
    } catch (error) {
      if (!(error instanceof NodeTooOld) || options.fact !== undefined) throw error;
      // The stream of an older node filters only by type. `matches` does the rest.
      await this.#subscribe({}, signal);
    }
  }

  async #subscribe(filter: EntryFilter, signal: AbortSignal): Promise<void> {
    const { options } = this.#parts;
    for await (const entry of await this.#begin(filter, signal)) {
      if (isLate(entry, options)) return;
      if (matches(entry, options)) await this.#print(entry);
    }
  }

  async #begin(filter: EntryFilter, signal: AbortSignal): Promise<AsyncIterable<FollowedEntry>> {
    const { service, options, bookmark } = this.#parts;
    const { group, type: types } = options;
    const { index: after, history } = { ...bookmark.position };
    const entries = service.client.subscribe({
      ...filter,
      after,
      history,
      types,
      group,
      signal,
      onRetry: this.#notes.onRetry,
      onPosition: (position) => this.#advance(position),
      onCaughtUp: ({ index }) => this.#note(`Caught up at entry ${index}.`),
    });
    await entries.begin();
    this.#note(
      `Following ${escapeControls(group ?? 'main')} ${this.#describeStart(entries.position)}.`,
    );
    return entries;
  }

  #describeStart(begun: LogPosition | undefined): string {
    const { since } = this.#parts.options;
    if (this.#start === undefined && since !== undefined) return `since ${formatTime(since)}`;
    return `after entry ${{ ...begun, ...this.#start }.index}`;
  }

  #advance(position: LogPosition): Promise<void> {
    this.#notes.served();
    if (position.index !== this.#printed) this.#progress.at(position.index);
    return this.#parts.bookmark.move(position);
  }

  #note(text: string): void {
    this.#progress.clear();
    this.#parts.service.screen.printStderr(text);
  }

  #print(entry: FollowedEntry): Promise<void> {
    const { service, options } = this.#parts;
    this.#progress.clear();
    this.#printed = entry.index;
    return printEntry(service.screen, options, entry);
  }
}

function isLate({ at }: LogEntry, { until = Infinity }: SearchFlags): boolean {
  return at > until;
}

function matches(entry: LogEntry, { subject, actor, since }: SearchFlags): boolean {
  return [
    since === undefined || entry.at >= since,
    [undefined, entry.actor].includes(actor),
    subject === undefined || hasSubject(entry, subject),
  ].every(Boolean);
}
