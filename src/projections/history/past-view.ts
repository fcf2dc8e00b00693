/**
 * The tables of one group at an index that moves in both directions.
 *
 * ```
 *  snapshot ──── fold recorded outcomes ────▶ floor ◀──── rewind ──── index ──── fold ────▶
 * ```
 *
 * The view remembers the rows that its newest entries replaced, so a short step back needs no snapshot. The digest of
 * its state machine is meaningless after such a step.
 */
import { assert } from '../../base/assert.ts';
import { Deque } from '../../base/deque.ts';
import type { Entry } from '../../log/format/command.ts';
import { GENESIS_DIGEST, PAGE_ENTRIES } from '../../log/format/outcome-page.ts';
import { StateMachine, type Position } from '../state-machine/state-machine.ts';
import type { Projection } from '../state-machine/projection.ts';
import { type ReplacedRow, undoBytesOf, type UndoLimits } from '../tables/undo-ring.ts';
import type { EntryUndo } from './earlier-state.ts';
import { AUDIT_OPTIONS } from './replay.ts';

/** What reverts one entry. */
interface Step {
  readonly position: Position;
  readonly changes: readonly ReplacedRow[];
  readonly bytes: number;
}

/** The estimated memory of a step without its rows. */
const STEP_BYTES = 200;
const NO_OUTCOME = new Uint8Array();

export class PastView {
  readonly machine: StateMachine;
  readonly #limits: UndoLimits;
  readonly #steps = new Deque<Step>();
  #bytes = 0;

  /** Creates an empty view. A snapshot may be restored into `machine` before the first entry is folded. */
  constructor(projections: readonly Projection[], limits: UndoLimits) {
    this.machine = new StateMachine({ projections, ...AUDIT_OPTIONS });
    this.#limits = limits;
  }

  get index(): number {
    return this.machine.position.index;
  }

  /** The lowest index that `rewind` reaches. */
  get floor(): number {
    return this.index - this.#steps.length;
  }

  /**
   * Folds the next entry. An entry without a recorded outcome is decided again.
   * @param target the index that the view is heading for. Steps that would be dropped before it are not kept at all.
   */
  fold(entry: Entry, outcome: Uint8Array | undefined, target: number): EntryUndo {
    const { machine } = this;
    const { position } = machine;
    const { changes } =
      outcome === undefined ? machine.apply(entry) : machine.applyRecorded(entry, outcome);
    if (target - entry.index >= this.#limits.entries) this.#forget();
    else this.#remember({ position, changes, bytes: STEP_BYTES + undoBytesOf(changes) });
    return { index: entry.index, changes, previous: position };
  }

  /** Reverts the entries above `index`. */
  rewind(index: number): void {
    assert(index >= this.floor, 'the view remembers the steps down to the index', index);
    let { position } = this.machine;
    while (position.index > index) position = this.#revertNewest();
    const outcomes = Array.from({ length: position.index % PAGE_ENTRIES }, () => NO_OUTCOME);
    const chain = { index: position.index, previous_digest: GENESIS_DIGEST, outcomes };
    this.machine.resume(position, chain);
  }

  #revertNewest(): Position {
    const { position, changes, bytes } = this.#steps.pop() as Step;
    for (const { table, key, before } of changes.toReversed()) table.restore(key, before);
    this.#bytes -= bytes;
    return position;
  }

  #remember(step: Step): void {
    this.#steps.push(step);
    this.#bytes += step.bytes;
    while (this.#steps.length > this.#limits.entries || this.#bytes > this.#limits.bytes)
      this.#bytes -= (this.#steps.shift() as Step).bytes;
  }

  #forget(): void {
    if (this.#steps.length === 0) return;
    this.#steps.clear();
    this.#bytes = 0;
  }
}
