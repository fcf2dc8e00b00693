/**
 * Copies the log of a sealed group to a node that lacks the end of it. That node was offline, lost its disk, or was not
 * a voter in the group. The copy needs no leader. `main` records the index and term of the seal, so any one node that
 * has this entry is enough.
 *
 * ```
 *  ["sealed-log", group, incarnation, index, term, from]     ─▶ ["frames", [frame, …]] | ["trimmed", snapshot, term] | ["missing"]
 *  ["sealed-snapshot", group, incarnation, snapshot, offset] ─▶ [total bytes, sha-256, part]
 * ```
 */
import { indexOf, readFrame, splitFrames, termOf } from '../../log/format/frame.ts';
import type { GroupId } from '../../log/format/group.ts';
import type { Log } from '../../log/log.ts';
import { CHUNK_BYTES } from '../../log/read/reader.ts';
import type { SnapshotWriter } from '../../log/snapshots/snapshot-file.ts';
import type { SealedLogRow } from '../../projections/groups/sealed-logs.ts';
import type { Fields } from '../transport/fields.ts';
import type { NodeRpc } from '../transport/router.ts';

const LOG_TOPIC = 'sealed-log';
const SNAPSHOT_TOPIC = 'sealed-snapshot';

type Seal = Pick<SealedLogRow, 'sealed_index' | 'sealed_term'>;

/** The peer did not respond or does not have the log. This is an expected condition, and the copy is retried later. */
export class CopyUnavailableError extends Error {}

/** Reports whether the local log matches the committed log up to the seal. */
export async function holdsSeal(log: Log, id: GroupId, seal: Seal): Promise<boolean> {
  if (log.floor(id).index >= seal.sealed_index) return true;
  return (await termAt(log, id, seal.sealed_index)) === seal.sealed_term;
}

/** Returns the term of an entry, or undefined if the log does not have the entry. */
export async function termAt(log: Log, id: GroupId, index: number): Promise<number | undefined> {
  const floor = log.floor(id);
  if (index === floor.index) return floor.term;
  const frame = await log.frame(id, index);
  return frame && termOf(frame);
}

/** Registers the handlers that serve copies to other nodes. */
export function serveCopies(questions: NodeRpc, log: Log): void {
  questions.handle(LOG_TOPIC, (_from, question) => logPart(log, question));
  questions.handle(SNAPSHOT_TOPIC, (_from, question) => snapshotPart(log, question));
}

async function logPart(log: Log, question: Fields): Promise<readonly unknown[]> {
  const id = { id: question.text(), incarnation: question.uint() };
  const seal = { sealed_index: question.uint(), sealed_term: question.uint() };
  const from = question.uint();
  if (!(await holdsSeal(log, id, seal))) return ['missing'];
  if (from <= log.floor(id).index) return oldestSnapshot(log, id);
  for await (const { frames } of log.read(id, from, { to: seal.sealed_index, uncommitted: true }))
    return ['frames', splitFrames(frames)];
  return ['missing'];
}

async function oldestSnapshot(log: Log, id: GroupId): Promise<readonly unknown[]> {
  const snapshots = await log.snapshots(id).list();
  const oldest = snapshots.findLast(({ index }) => index >= log.floor(id).index);
  if (oldest === undefined) return ['missing'];
  return ['trimmed', oldest.index, await termAt(log, id, oldest.index)];
}

async function snapshotPart(log: Log, question: Fields): Promise<readonly unknown[]> {
  const id = { id: question.text(), incarnation: question.uint() };
  const reader = await log.snapshots(id).open(question.uint());
  try {
    return [reader.bytes, reader.digest, await reader.readAt(question.uint(), CHUNK_BYTES)];
  } finally {
    await reader.close();
  }
}

export interface CopyOptions {
  readonly log: Log;
  readonly id: GroupId;
  readonly seal: Seal;
  readonly questions: NodeRpc;
  readonly peer: string;
  /** Whether a snapshot is acceptable in place of entries that the peer has trimmed. */
  readonly takesSnapshot: boolean;
  readonly isWanted: () => boolean;
}

/** One attempt to copy a sealed log from one peer. */
export class SealedCopy {
  readonly #options: CopyOptions;

  constructor(options: CopyOptions) {
    this.#options = options;
  }

  /**
   * Copies the log up to the seal.
   * @throws CopyUnavailableError if the copy fails. The entries copied so far are kept.
   */
  async run(): Promise<void> {
    const { sealed_index, sealed_term } = this.#options.seal;
    for (let from = this.#agreed() + 1; from <= sealed_index;)
      from = await this.#take(await this.#ask(LOG_TOPIC, [sealed_index, sealed_term, from]), from);
  }

  /** Returns the last index known to be committed. Later entries may come from a deposed leader. */
  #agreed(): number {
    const { log, id } = this.#options;
    const { first, last } = log.bounds(id);
    return Math.max(first - 1, Math.min(last, log.hardState(id)?.commit ?? 0));
  }

  async #ask(topic: string, values: readonly unknown[]): Promise<Fields> {
    const { questions, peer: nodeId, id, isWanted } = this.#options;
    if (!isWanted()) throw new CopyUnavailableError('the copy is not needed any more');
    return questions
      .askNode({ nodeId }, topic, [id.id, id.incarnation, ...values])
      .catch((cause: unknown) => {
        throw new CopyUnavailableError(`${nodeId} does not answer`, { cause });
      });
  }

  /** Stores the content of a response and returns the next index to request. */
  #take(answer: Fields, from: number): Promise<number> {
    const { takesSnapshot, peer } = this.#options;
    const kind = answer.text();
    if (kind === 'frames') return this.#append(framesIn(answer, from), from);
    if (kind === 'trimmed' && takesSnapshot) return this.#install(answer.uint(), answer.uint());
    throw new CopyUnavailableError(`${peer} does not have entry ${from}`);
  }

  /** Appends frames like a Raft follower. Keeps matching entries, and truncates the log at the first term conflict. */
  async #append(frames: readonly Buffer[], from: number): Promise<number> {
    const { log, id } = this.#options;
    for (const [place, frame] of frames.entries()) {
      if ((await termAt(log, id, from + place)) === termOf(frame)) continue;
      await log.truncate(id, from + place);
      await log.appendAll(id, frames.slice(place), 'control');
      break;
    }
    return from + frames.length;
  }

  async #install(index: number, term: number): Promise<number> {
    const { log, id } = this.#options;
    if ((await termAt(log, id, index)) === term) return index + 1;
    const snapshots = log.snapshots(id);
    const writer = await snapshots.write(index);
    const digest = await this.#fetch(index, writer).catch(async (error: unknown) => {
      await writer.abandon();
      throw error;
    });
    if (!(await writer.hold(digest))) throw new CopyUnavailableError('the snapshot is damaged');
    await log.startAfter(id, { index, term });
    await snapshots.publish(index);
    return index + 1;
  }

  /** Downloads a snapshot and returns its expected SHA-256. */
  async #fetch(index: number, writer: SnapshotWriter): Promise<Buffer> {
    for (let offset = 0; ; offset += CHUNK_BYTES) {
      const answer = await this.#ask(SNAPSHOT_TOPIC, [index, offset]);
      const [bytes, digest] = [answer.uint(), Buffer.from(answer.bytes())] as const;
      await writer.write(answer.bytes());
      if (offset + CHUNK_BYTES >= bytes) return digest;
    }
  }
}

function framesIn(answer: Fields, from: number): readonly Buffer[] {
  // Copy the frames, so that the socket's buffer can be freed.
  const frames = answer.bytesList().map((frame) => Buffer.from(frame));
  const isWhole = frames.every((frame, place) => {
    const read = readFrame(frame, 0);
    return read.kind === 'frame' && read.next === frame.length && indexOf(frame) === from + place;
  });
  if (frames.length === 0 || !isWhole) throw new CopyUnavailableError('the entries are damaged');
  return frames;
}
