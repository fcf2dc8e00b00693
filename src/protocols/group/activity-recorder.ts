/**
 * Keeps the activity of a group up to date with its log, and saves it, so that a restart reads only the newest entries.
 *
 * Without a usable file it starts at the first entry. If the log lacks the next entry, because it was trimmed or a
 * snapshot was installed, it continues from the tables. It starts again once the log is complete.
 */
import type { Clock, Milliseconds } from '../../base/time.ts';
import { storedChecksumOf } from '../../log/format/checked-value.ts';
import type { ActivityFile } from '../../log/store/activity-file.ts';
import {
  type ActivityPart,
  restorePart,
  splitActivity,
} from '../../projections/history/activity-parts.ts';
import { Activity } from '../../projections/history/activity.ts';
import type { Group } from './group.ts';
import type { IndexRange, RecordedEntry } from './history.ts';
import type { LogConsumer } from './log-feed.ts';

const SAVE_INTERVAL_MS: Milliseconds = 5 * 60_000;
/** Fewer entries are read again after a restart, unless the log is being trimmed. */
const UNSAVED_MIN = 1024;

type RecordedGroup = Pick<Group, 'history' | 'machine' | 'status'>;

/** The first record of the file. It ties the file to one log. */
interface Anchor {
  readonly index: number;
  readonly frameChecksum: number | null;
}

interface Saved {
  readonly anchor: Anchor;
  readonly activity: Activity;
}

export class ActivityRecorder implements LogConsumer {
  #activity = new Activity();
  readonly #group: RecordedGroup;
  readonly #file: ActivityFile;
  readonly #clock: Pick<Clock, 'monotonic'>;
  #loading: Promise<Saved | undefined> | undefined;
  #isLoaded = false;
  #savedIndex = 0;
  #savedAt: Milliseconds;

  constructor(group: RecordedGroup, file: ActivityFile, clock: Pick<Clock, 'monotonic'>) {
    this.#group = group;
    this.#file = file;
    this.#clock = clock;
    this.#savedAt = clock.monotonic();
  }

  get activity(): Activity {
    return this.#activity;
  }

  async next(stored: IndexRange): Promise<number | undefined> {
    this.#isLoaded ||= await this.#load(stored);
    if (!this.#isLoaded) return undefined;
    this.#bridgeGap(stored);
    if (this.#clock.monotonic() - this.#savedAt >= SAVE_INTERVAL_MS) await this.#save();
    return this.#activity.position.index + 1;
  }

  consume(entries: readonly RecordedEntry[]): void {
    for (const { frame, outcome } of entries) this.#activity.add(frame, outcome);
  }

  close(): Promise<void> {
    return this.#save();
  }

  #bridgeGap({ first }: IndexRange): void {
    const { index, hasGap } = this.#activity.position;
    const { tables, position } = this.#group.machine;
    if (index + 1 < first) this.#activity.skipTo(tables, position);
    else if (hasGap && first === 1) [this.#activity, this.#savedIndex] = [new Activity(), 0];
  }

  /** Returns false while the node has yet to apply the entries that the file covers. */
  async #load(stored: IndexRange): Promise<boolean> {
    this.#loading ??= this.#read().catch(() => undefined);
    const saved = await this.#loading;
    if (saved === undefined) return true;
    const { index } = saved.anchor;
    if (index > stored.last) return this.#giveUpIf(index > this.#group.status().last_index);
    await this.#adopt(saved, stored);
    return this.#giveUpIf(true);
  }

  /** Releases the loaded file if it is no longer needed. */
  #giveUpIf(isDone: boolean): boolean {
    if (isDone) this.#loading = undefined;
    return isDone;
  }

  async #adopt({ anchor, activity }: Saved, { first }: IndexRange): Promise<void> {
    const isComparable = anchor.index >= first && anchor.frameChecksum !== null;
    if (isComparable && (await this.#checksumAt(anchor.index)) !== anchor.frameChecksum) return;
    this.#activity = activity;
    this.#savedIndex = anchor.index;
  }

  async #read(): Promise<Saved | undefined> {
    const activity = new Activity();
    let anchor: Anchor | undefined;
    // The casts are safe because the checksum of each record covers the version.
    for await (const record of this.#file.read())
      if (anchor === undefined) anchor = record as Anchor;
      else restorePart(activity, record as ActivityPart);
    return anchor && { anchor, activity };
  }

  async #save(): Promise<void> {
    const { index } = this.#activity.position;
    this.#savedAt = this.#clock.monotonic();
    if (index - this.#savedIndex < (this.#group.history.stored.first > 1 ? 1 : UNSAVED_MIN)) return;
    const anchor: Anchor = { index, frameChecksum: await this.#checksumAt(index) };
    await this.#file.write(recordsOf({ anchor, activity: this.#activity }));
    this.#savedIndex = index;
  }

  /** Returns null if the entry was trimmed. */
  async #checksumAt(index: number): Promise<number | null> {
    const entry = await this.#group.history.entry(index).catch(() => undefined);
    return entry === undefined ? null : storedChecksumOf(entry.frame);
  }
}

function* recordsOf({ anchor, activity }: Saved): Generator {
  yield anchor;
  yield* splitActivity(activity);
}
