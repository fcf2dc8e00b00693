/** Rebuilds the tables of a group from a snapshot and the log after it. */
import { decodeEntry } from '../../log/format/command.ts';
import { Compacted } from '../../log/format/log-error.ts';
import type { GroupId } from '../../log/format/group.ts';
import type { Log } from '../../log/log.ts';
import { splitFrames } from '../../log/format/frame.ts';
import type { StateMachine } from '../../projections/state-machine/state-machine.ts';
import type { FinishedPage } from '../../projections/state-machine/outcome-chain.ts';
import type { StateRestorer } from './restore.ts';

export interface RebuilderOptions {
  readonly log: Log;
  readonly group: GroupId;
  readonly restoring: StateRestorer;
  /** The live state machine. */
  readonly machine: StateMachine;
  /** Creates an empty state machine. */
  readonly fresh: () => StateMachine;
  readonly storePage: (page: FinishedPage) => void;
  readonly yieldTurn: () => Promise<void>;
}

/** The chunk size for a background replay. One chunk takes a few milliseconds. */
const BACKGROUND_BYTES = 64 * 1024;
/** The chunk size for a replay while the engine is paused. */
const PAUSED_BYTES = 256 * 1024;

/** The entries to replay: those after `from`, up to and including `to`. `from` is the index of a snapshot, or 0. */
export interface ReplayRange {
  readonly from: number;
  readonly to: number;
}

interface ReplayOptions {
  readonly to: number;
  /** The chunk size in bytes. */
  readonly bytes: number;
  readonly onPage: (page: FinishedPage) => void;
  /** Pauses between chunks. Resolves with false to stop the replay. */
  readonly rest: () => Promise<boolean>;
}

export class Rebuilder {
  readonly #options: RebuilderOptions;

  constructor(options: RebuilderOptions) {
    this.#options = options;
  }

  /**
   * Rebuilds the tables by replaying from a snapshot older than `below`. No entries may be applied during the rebuild.
   * The resulting outcome pages overwrite the recorded ones.
   * @throws Compacted if neither a snapshot nor the log reaches back far enough.
   */
  async rebuild(below: number): Promise<void> {
    const { machine: ours, restoring, fresh, storePage } = this.#options;
    const machine = await restoring.below(below, fresh);
    await this.#applyLog(machine, { ...this.#catchUpOptions(ours), onPage: storePage });
    ours.adopt(machine);
  }

  /**
   * Replays a range into a separate state machine, without recording outcomes.
   * @param rest called after each chunk. Resolving with false cancels the replay.
   * @returns undefined if the replay was cancelled, the snapshot is damaged, or the log was trimmed in the meantime.
   */
  async replay(
    { from, to }: ReplayRange,
    rest: () => Promise<boolean>,
  ): Promise<StateMachine | undefined> {
    const { restoring, fresh } = this.#options;
    const machine = await restoring.at(from, fresh);
    if (machine === undefined) return undefined;
    await this.#applyLog(machine, {
      to,
      bytes: BACKGROUND_BYTES,
      onPage: () => undefined,
      rest,
    }).catch(ignoreCompacted);
    return machine.position.index === to ? machine : undefined;
  }

  /**
   * Catches `machine` up with the live state machine and then adopts its tables. No entries may be applied in the
   * meantime.
   * @returns false if the outcomes differ. The recorded pages are then wrong too, and `rebuild` must rewrite them.
   * @throws Compacted if the log was trimmed.
   */
  async replace(machine: StateMachine): Promise<boolean> {
    const { machine: ours } = this.#options;
    await this.#applyLog(machine, { ...this.#catchUpOptions(ours), onPage: () => undefined });
    if (machine.digest() !== ours.digest()) return false;
    ours.adopt(machine);
    return true;
  }

  /** Returns the options for an unthrottled replay up to the live state machine's position. */
  #catchUpOptions({ position }: StateMachine) {
    const { yieldTurn } = this.#options;
    const rest = (): Promise<boolean> => yieldTurn().then(() => true);
    return { to: position.index, bytes: PAUSED_BYTES, rest };
  }

  async #applyLog(
    machine: StateMachine,
    { to, bytes, onPage, rest }: ReplayOptions,
  ): Promise<void> {
    const { log, group } = this.#options;
    // Applied entries may still be in the write queue, and they can only be read from disk.
    await log.flush();
    for await (const { frames } of log.read(group, machine.position.index + 1, { to, bytes })) {
      for (const page of applyFrames(machine, frames)) onPage(page);
      if (!(await rest())) return;
    }
  }
}

/** Applies the frames and returns the outcome pages that they complete. */
function applyFrames(machine: StateMachine, frames: Buffer): readonly FinishedPage[] {
  const applied = splitFrames(frames).map((frame) => machine.apply(decodeEntry(frame)));
  return applied.flatMap(({ page }) => page ?? []);
}

function ignoreCompacted(error: unknown): void {
  if (!(error instanceof Compacted)) throw error;
}
