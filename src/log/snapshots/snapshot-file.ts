/**
 * Stores the snapshots of one group as files named `snapshots/<group>/<index>.snapshot`, and selects the snapshots to
 * keep. The content is opaque to this module.
 *
 * ```
 *  ├──────────────────────────┼──────────────┼────────────┼─────────┐
 *  │ content, N bytes         │ sha-256, 32  │ N, 8 bytes │ "QSN1"  │
 *  └──────────────────────────┴──────────────┴────────────┴─────────┘
 *
 *  sha-256 of: [group as in keys][8: index] ‖ content
 *
 *    <index>.writing ── finish: fsync, rename, fsync of the directory ──▶ <index>.snapshot
 *                    └─ hold ──▶ <index>.received ── publish ──────────────┘
 *                                        └─ dropHeld, if it is not installed
 *    <index>.snapshot ── discard ┬ the file is corrupt ──▶ <index>.damaged, kept to diagnose the disk
 *                                └ its tables are wrong ─▶ <index>.wrong, kept to diagnose the memory
 * ```
 *
 * A snapshot from a peer is *held* until the log has been reset to its index, so a finished snapshot is never ahead of
 * its log.
 *
 * A file with its final name is complete, unless the disk has damaged it. `.writing` files left by a crash are removed
 * when the log is opened. Snapshots are stored outside LevelDB so that they add nothing to its size or its compactions.
 */
import assert from 'node:assert/strict';
import { createHash, type Hash } from 'node:crypto';
import { join } from 'node:path';
import { isNotFound, ignoreNotFound } from '../store/directory.ts';
import { codeOf, toLogError, LogError } from '../format/log-error.ts';
import { type Files, fileSystem, type OpenFile } from '../store/files.ts';
import { type GroupId, groupBytes } from '../format/group.ts';
import { readUint64, writeUint64 } from '../format/integer.ts';
import { keyWithNumber } from '../store/keys.ts';
import { onUnreadableDirectory } from '../leveldb/unreadable.ts';

export interface SnapshotInfo {
  readonly index: number;
  readonly path: string;
  /** The size of the file in bytes. */
  readonly bytes: number;
}

const FINISHED = '.snapshot';
const UNFINISHED = '.writing';
const HELD = '.received';
/** The file extension for each reason to discard a snapshot. */
const DISCARDED = { damaged: '.damaged', wrong: '.wrong' } as const;
const MAGIC = Buffer.from('QSN1');
const SHA_BYTES = 32;
const TRAILER_BYTES = SHA_BYTES + 8 + MAGIC.length;
/** The number of bytes that are read from a file at a time. */
const SLICE_BYTES = 256 * 1024;

/** Returns the snapshot directory of a group. The id is URL-encoded because it may contain slashes. */
export function groupDirectory(snapshots: string, { id, incarnation }: GroupId): string {
  return join(snapshots, `${encodeURIComponent(id)}@${incarnation}`);
}

/** Removes the partially written snapshots of all groups, which a crash may have left. */
export async function removeUnfinished(snapshots: string, files: Files): Promise<void> {
  const namesIn = (path: string): Promise<readonly string[]> =>
    files.names(path).catch(onUnreadableDirectory(path));
  for (const group of await namesIn(snapshots)) {
    const names = await namesIn(join(snapshots, group));
    const unfinished = names.filter((name) => name.endsWith(UNFINISHED));
    for (const name of unfinished) await files.remove(join(snapshots, group, name));
  }
}

function boundHash(group: GroupId, index: number): Hash {
  return createHash('sha256').update(keyWithNumber(groupBytes(group), index));
}

export class SnapshotStore {
  readonly #directory: string;
  readonly #group: GroupId;
  readonly #files: Files;

  /** @param snapshots the directory that holds the snapshots of all groups */
  constructor(snapshots: string, group: GroupId, files = fileSystem) {
    this.#directory = groupDirectory(snapshots, group);
    this.#group = group;
    this.#files = files;
  }

  /** Returns the finished snapshots, newest first. Snapshots that are deleted concurrently are omitted. */
  async list(): Promise<readonly SnapshotInfo[]> {
    return this.#listed(await this.#files.names(this.#directory));
  }

  async #listed(names: readonly string[]): Promise<readonly SnapshotInfo[]> {
    const finished = names.filter((name) => name.endsWith(FINISHED));
    const found = await Promise.all(finished.map((name) => this.#info(name)));
    const listed = found.filter((info) => info !== undefined);
    return listed.sort((one, other) => other.index - one.index);
  }

  /** Starts writing the snapshot at `index`. It replaces an existing snapshot with the same index. */
  async write(index: number): Promise<SnapshotWriter> {
    await this.#files.makeDirectory(this.#directory);
    return SnapshotWriter.create({
      files: this.#files,
      directory: this.#directory,
      index,
      hash: boundHash(this.#group, index),
    });
  }

  /**
   * Opens a snapshot. Its content is verified while it is read.
   * @throws LogError `damaged` if the file is incomplete or unreadable.
   */
  open(index: number): Promise<SnapshotReader> {
    return SnapshotReader.open(this.#files, this.#path(index, FINISHED), () =>
      boundHash(this.#group, index),
    );
  }

  /** Deletes the snapshots that exceed the limits in `kept`. Returns the finished snapshots that were deleted. */
  async keep(kept: SnapshotLimits): Promise<readonly SnapshotInfo[]> {
    const listed = await this.list();
    await this.#dropHeldBefore(listed[0]?.index ?? 0);
    const removed = selectSurplus(listed, kept);
    for (const { path } of removed) await this.#files.remove(path);
    return removed;
  }

  /** Deletes the snapshots below `index`, except the newest snapshot. */
  async removeBefore(index: number): Promise<void> {
    const [, ...older] = await this.list();
    for (const { path } of older.filter((snapshot) => snapshot.index < index))
      await this.#files.remove(path);
  }

  /**
   * Renames a snapshot so that it is no longer listed, and returns its new path. The file is kept until another
   * snapshot is discarded for the same reason. Does nothing if the snapshot does not exist.
   */
  async discard(index: number, why: keyof typeof DISCARDED): Promise<string> {
    const ending = DISCARDED[why];
    const path = this.#path(index, ending);
    const isHere = await tryRename(this.#files, this.#path(index, FINISHED), path);
    if (isHere) await this.#keepOnly(`${index}${ending}`, ending);
    return path;
  }

  async #keepOnly(kept: string, ending: string): Promise<void> {
    await this.#files.syncDirectory(this.#directory);
    const names = await this.#files.names(this.#directory);
    for (const name of names.filter((one) => one.endsWith(ending) && one !== kept))
      await this.#files.remove(join(this.#directory, name));
  }

  /**
   * Gives a held snapshot its final name, once the log has been reset to its index. Does nothing if it is already
   * published.
   */
  async publish(index: number): Promise<void> {
    const held = await this.#files.names(this.#directory);
    if (!held.includes(`${index}${HELD}`)) return;
    await this.#files.rename(this.#path(index, HELD), this.#path(index, FINISHED));
    await this.#files.syncDirectory(this.#directory);
  }

  /** Deletes a held snapshot that will not be installed. */
  dropHeld(index: number): Promise<void> {
    return this.#files.remove(this.#path(index, HELD));
  }

  /**
   * Resolves held snapshots at startup and returns the finished snapshots, newest first. A held snapshot at `floor` is
   * published. Any other was never installed and is deleted. If no snapshot is held, the directory is read only once,
   * because a node may open a thousand groups without snapshots.
   */
  async settleHeld(floor: number): Promise<readonly SnapshotInfo[]> {
    const names = await this.#files.names(this.#directory);
    if (!names.some((name) => name.endsWith(HELD))) return this.#listed(names);
    await this.publish(floor);
    await this.#dropHeldBefore(Number.POSITIVE_INFINITY);
    return this.list();
  }

  /**
   * Deletes the held snapshots below `index`. A duplicate of an installed snapshot stays held until a newer snapshot is
   * finished, after which nothing can be waiting for it.
   */
  async #dropHeldBefore(index: number): Promise<void> {
    const names = await this.#files.names(this.#directory);
    const held = names.filter((name) => name.endsWith(HELD));
    for (const name of held.filter((one) => Number(one.slice(0, -HELD.length)) < index))
      await this.#files.remove(join(this.#directory, name));
  }

  /** Deletes all snapshots of the group. Called when the group is removed. */
  remove(): Promise<void> {
    return this.#files.remove(this.#directory);
  }

  #path(index: number, ending: string): string {
    return join(this.#directory, `${index}${ending}`);
  }

  async #info(name: string): Promise<SnapshotInfo | undefined> {
    const path = join(this.#directory, name);
    const bytes = await this.#files.size(path).catch(ignoreNotFound);
    const index = Number(name.slice(0, -FINISHED.length));
    return bytes === undefined ? undefined : { index, path, bytes };
  }
}

/** Renames a file. Returns false if `from` does not exist. */
async function tryRename(files: Files, from: string, to: string): Promise<boolean> {
  try {
    await files.rename(from, to);
    return true;
  } catch (error) {
    if (isNotFound(error)) return false;
    throw error;
  }
}

/** The parameters of a snapshot that is being written. */
interface SnapshotTarget {
  readonly files: Files;
  readonly directory: string;
  readonly index: number;
  readonly hash: Hash;
}

export class SnapshotWriter {
  readonly #files: Files;
  readonly #directory: string;
  readonly #index: number;
  readonly #hash: Hash;
  readonly #file: OpenFile;
  #bytes = 0;

  private constructor({ files, directory, index, hash }: SnapshotTarget, file: OpenFile) {
    this.#files = files;
    this.#directory = directory;
    this.#index = index;
    this.#hash = hash;
    this.#file = file;
  }

  static async create(begun: SnapshotTarget): Promise<SnapshotWriter> {
    const { files, directory, index } = begun;
    const file = await files.create(join(directory, `${index}${UNFINISHED}`));
    return new SnapshotWriter(begun, file);
  }

  /** Appends content. Calls must not overlap. */
  async write(slice: Uint8Array): Promise<void> {
    this.#hash.update(slice);
    this.#bytes += slice.length;
    await appendTo(this.#file, slice);
  }

  /** The number of content bytes written so far. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Writes the trailer and gives the file its final name. Resolves when the snapshot is durable. */
  finish(): Promise<SnapshotInfo> {
    return this.#complete(FINISHED, this.#hash.digest());
  }

  /**
   * Writes the trailer and stores the file as a held snapshot. If the content does not match `digest`, deletes the file
   * and returns false.
   */
  async hold(digest: Buffer): Promise<boolean> {
    const own = this.#hash.digest();
    if (own.equals(digest)) await this.#complete(HELD, own);
    else await this.abandon();
    return own.equals(digest);
  }

  async #complete(ending: string, digest: Buffer): Promise<SnapshotInfo> {
    const path = join(this.#directory, `${this.#index}${ending}`);
    await appendTo(this.#file, this.#trailer(digest));
    await this.#file.sync();
    await this.#file.close();
    await this.#files.rename(this.#unfinished, path);
    await this.#files.syncDirectory(this.#directory);
    return { index: this.#index, path, bytes: this.#bytes + TRAILER_BYTES };
  }

  /** Closes and deletes the unfinished file. */
  async abandon(): Promise<void> {
    await this.#file.close();
    await this.#files.remove(this.#unfinished);
  }

  get #unfinished(): string {
    return join(this.#directory, `${this.#index}${UNFINISHED}`);
  }

  #trailer(digest: Buffer): Buffer {
    const trailer = Buffer.alloc(TRAILER_BYTES);
    trailer.set(digest);
    writeUint64(trailer, this.#bytes, SHA_BYTES);
    trailer.set(MAGIC, SHA_BYTES + 8);
    return trailer;
  }
}

async function appendTo(file: OpenFile, bytes: Uint8Array): Promise<void> {
  try {
    await file.append(bytes);
  } catch (error) {
    throw toLogError(error);
  }
}

export class SnapshotReader implements AsyncIterable<Buffer> {
  readonly #file: OpenFile;
  readonly #path: string;
  readonly #hash: () => Hash;
  readonly #trailer: Buffer;
  /** The size of the content in bytes. */
  readonly bytes: number;

  private constructor(file: OpenFile, path: string, hash: () => Hash, trailer: Buffer) {
    this.#file = file;
    this.#path = path;
    this.#hash = hash;
    this.#trailer = trailer;
    this.bytes = readUint64(trailer, SHA_BYTES);
  }

  static async open(files: Files, path: string, hash: () => Hash): Promise<SnapshotReader> {
    const file = await files.open(path).catch(unreadable(path));
    try {
      return new SnapshotReader(file, path, hash, await trailerOf(file, path));
    } catch (error) {
      await file.close();
      return unreadable(path)(error);
    }
  }

  /** The expected SHA-256 of the group, the index and the content. */
  get digest(): Buffer {
    return this.#trailer.subarray(0, SHA_BYTES);
  }

  /**
   * Reads part of the content without verifying it. Used to send chunks to a peer, which verifies the complete
   * snapshot.
   * @throws LogError `damaged` if the disk cannot read the data.
   */
  readAt(offset: number, length: number): Promise<Buffer> {
    const end = Math.min(this.bytes, offset + length);
    assert(offset >= 0 && offset <= end, 'the offset lies within the content');
    return this.#file.read(offset, end - offset).catch(unreadable(this.#path));
  }

  /**
   * Yields the content in slices and closes the file at the end. The caller must not rely on the data until the
   * iteration has completed without an error.
   * @throws LogError `damaged` after the last slice if the digest does not match.
   */
  async *[Symbol.asyncIterator](): AsyncGenerator<Buffer> {
    const hash = this.#hash();
    try {
      for (let offset = 0; offset < this.bytes; offset += SLICE_BYTES) {
        const slice = await this.readAt(offset, SLICE_BYTES);
        hash.update(slice);
        yield slice;
      }
    } finally {
      await this.close();
    }
    if (!hash.digest().equals(this.#trailer.subarray(0, SHA_BYTES))) throw damagedFile(this.#path);
  }

  close(): Promise<void> {
    return this.#file.close();
  }
}

/**
 * Reads the trailer of a snapshot file.
 * @throws LogError `damaged` if the trailer is missing or does not match the file size.
 */
async function trailerOf(file: OpenFile, path: string): Promise<Buffer> {
  const content = (await file.size()) - TRAILER_BYTES;
  if (content < 0) throw damagedFile(path);
  const trailer = await file.read(content, TRAILER_BYTES);
  if (!fits(trailer, content)) throw damagedFile(path);
  return trailer;
}

function fits(trailer: Buffer, content: number): boolean {
  return (
    trailer.subarray(SHA_BYTES + 8).equals(MAGIC) && readUint64(trailer, SHA_BYTES) === content
  );
}

/** The error codes for a bad sector and for a checksum mismatch in the file system. */
const UNREADABLE: ReadonlySet<unknown> = new Set(['EIO', 'EBADMSG', 'EUCLEAN', 'EREMOTEIO']);

/**
 * Returns an error handler that reports an unreadable file as damaged. Other errors do not imply damage and are
 * rethrown.
 */
function unreadable(path: string): (error: unknown) => never {
  return (error) => {
    const isUnreadable = error instanceof Error && UNREADABLE.has(codeOf(error));
    throw isUnreadable ? damagedFile(path, { cause: error }) : error;
  };
}

function damagedFile(path: string, options?: ErrorOptions): LogError {
  return new LogError('damaged', `the snapshot ${path} is damaged`, options);
}

// Selection of the snapshots to keep within a group's size budget.

interface Sized {
  readonly index: number;
  readonly bytes: number;
}

export interface SnapshotLimits {
  /** The number of newest snapshots that are kept regardless of their size. */
  readonly newest: number;
  /** The total size limit for older snapshots, in bytes. The snapshots that are kept are spread evenly over the log. */
  readonly historyBytes: number;
  /** The last trimmed index. The log does not continue the snapshots below it, so they are deleted first. Default: 0. */
  readonly floor?: number;
}

/** Returns the older snapshots that must be deleted to stay within `historyBytes`. */
export function selectSurplus<Snapshot extends Sized>(
  newestFirst: readonly Snapshot[],
  { newest, historyBytes, floor = 0 }: SnapshotLimits,
): readonly Snapshot[] {
  const history = newestFirst.slice(newest);
  const removed: Snapshot[] = [];
  while (totalBytes(history) > historyBytes)
    removed.push(...history.splice(pickEviction(history, floor), 1));
  return removed;
}

function totalBytes(snapshots: readonly Sized[]): number {
  return snapshots.reduce((sum, { bytes }) => sum + bytes, 0);
}

/**
 * Returns the position of the oldest snapshot if it is below the floor. Otherwise returns the position of the snapshot
 * whose neighbours are closest together, because deleting it leaves the most even spacing.
 */
function pickEviction(newestFirst: readonly Sized[], floor: number): number {
  if (newestFirst.some(({ index }) => index < floor)) return newestFirst.length - 1;
  const gaps = newestFirst.map((_, position) => gapWithout(newestFirst, position));
  return gaps.indexOf(Math.min(...gaps));
}

function gapWithout(newestFirst: readonly Sized[], position: number): number {
  const newer = newestFirst[position - 1];
  const older = newestFirst[position + 1];
  // Treat the gap at either end as infinite, so that the first and last snapshots are deleted last.
  if (newer === undefined || older === undefined) return Number.MAX_SAFE_INTEGER;
  return newer.index - older.index;
}
