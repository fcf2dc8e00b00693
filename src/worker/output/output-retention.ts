/**
 * Removes the output of old attempts: by age, and the oldest first while all together are too large.
 *
 * Workers with the same name may share the directory. Each touches the folders of its running attempts in every sweep,
 * and leaves alone a folder without an end mark that was touched recently.
 */
import { readdir, rm, stat, statfs, utimes } from 'node:fs/promises';
import { join } from 'node:path';
import type { Clock, Milliseconds } from '../../base/time.ts';
import { ignoreNotFound } from '../../log/store/directory.ts';
import { isAttemptFolder, listFiles } from './attempt-files.ts';

export const SWEEP_MS: Milliseconds = 60_000;
const ABANDONED_MS: Milliseconds = 5 * SWEEP_MS;
const ATTEMPTS_MAX = 50_000;
/** What a folder and the last block of its file take on the disk. */
export const FOLDER_BYTES = 8 * 1024;
/** Output never takes the last of a disk, which jobs and results need: the smaller of these two stays free. */
const FREE = { bytes: 256 * 2 ** 20, share: 0.05 } as const;

export interface RetentionParts {
  readonly folder: string;
  readonly totalBytes: number;
  readonly ageMs: Milliseconds;
  readonly clock: Clock;
  /** The attempts that this worker is writing, by the name of their folder. */
  readonly running: ReadonlyMap<string, { readonly bytesOnDisk: number }>;
}

interface Kept {
  readonly bytes: number;
  readonly changedAt: number;
  readonly hasEnded: boolean;
}

export class OutputRetention {
  readonly #parts: RetentionParts;
  /** The attempts that this worker is not writing, oldest first. */
  #kept = new Map<string, Kept>();
  #keptBytes = 0;

  constructor(parts: RetentionParts) {
    this.#parts = parts;
  }

  /** Records an attempt that this worker has finished writing. */
  add(name: string, bytes: number): void {
    const changedAt = this.#parts.clock.now();
    this.#set(name, { bytes: bytes + FOLDER_BYTES, changedAt, hasEnded: true });
  }

  /**
   * Removes old attempts until `bytes` more fit.
   * @throws if the disk is nearly full even without them
   */
  async reserve(bytes: number): Promise<void> {
    await this.#removeWhile(() => this.#exceedsLimits(bytes));
    const lacking = bytes - (await this.#spareBytes());
    const target = this.#keptBytes - lacking;
    // If something else has filled the disk, removing all output would gain nothing.
    if (target < 0) throw new Error('the disk is nearly full');
    await this.#removeWhile(() => this.#keptBytes > target);
  }

  /** Lists the folders that are new or may have changed. Pass each to `measure`, and then call `expire`. */
  async survey(): Promise<readonly string[]> {
    const { folder, running, clock } = this.#parts;
    const now = new Date(clock.now());
    for (const name of running.keys())
      await utimes(join(folder, name), now, now).catch(ignoreNotFound);
    const names = new Set(await readdir(folder).catch(ignoreNotFound));
    for (const name of [...this.#kept.keys()].filter((one) => !names.has(one))) this.#forget(name);
    return [...names].filter(
      (name) => isAttemptFolder(name) && this.#kept.get(name)?.hasEnded !== true,
    );
  }

  async measure(name: string): Promise<void> {
    if (this.#parts.running.has(name)) return;
    const path = join(this.#parts.folder, name);
    const { segments, hasEnded } = await listFiles(path);
    const bytes = segments.reduce((sum, { start, end }) => sum + end - start, FOLDER_BYTES);
    this.#set(name, { bytes, changedAt: (await stat(path)).mtimeMs, hasEnded });
  }

  expire(): Promise<void> {
    const { clock, ageMs } = this.#parts;
    this.#kept = new Map([...this.#kept].sort(([, a], [, b]) => a.changedAt - b.changedAt));
    return this.#removeWhile(
      ({ changedAt }) => changedAt + ageMs <= clock.now() || this.#exceedsLimits(0),
    );
  }

  #exceedsLimits(coming: number): boolean {
    const { running, totalBytes } = this.#parts;
    const inUse = [...running.values()].reduce(
      (sum, { bytesOnDisk }) => sum + bytesOnDisk + FOLDER_BYTES,
      this.#keptBytes,
    );
    return inUse + coming > totalBytes || this.#kept.size > ATTEMPTS_MAX;
  }

  async #spareBytes(): Promise<number> {
    const disk = await statfs(this.#parts.folder).catch(() => undefined);
    if (disk === undefined) return Infinity;
    const { bavail, blocks, bsize } = disk;
    return bavail * bsize - Math.min(FREE.bytes, blocks * bsize * FREE.share);
  }

  async #removeWhile(isDue: (kept: Kept) => boolean): Promise<void> {
    for (const [name, kept] of this.#kept) {
      if (!isDue(kept)) return;
      if (!this.#mayBeRunning(kept)) await this.#remove(name);
    }
  }

  #mayBeRunning({ hasEnded, changedAt }: Kept): boolean {
    return !hasEnded && this.#parts.clock.now() < changedAt + ABANDONED_MS;
  }

  async #remove(name: string): Promise<void> {
    this.#forget(name);
    await rm(join(this.#parts.folder, name), { recursive: true, force: true });
  }

  #set(name: string, kept: Kept): void {
    this.#forget(name);
    this.#kept.set(name, kept);
    this.#keptBytes += kept.bytes;
  }

  #forget(name: string): void {
    this.#keptBytes -= this.#kept.get(name)?.bytes ?? 0;
    this.#kept.delete(name);
  }
}
