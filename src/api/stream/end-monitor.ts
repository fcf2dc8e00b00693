/**
 * Ends a connection when its group has ended and the client has been sent the last entry.
 *
 * ```
 *  the group applies its seal ────────▶ the client has every entry ─────────────▶ sealed
 *  main destroys it, or deletes its log ─▶ the same, or at most GONE_MS_MAX later ─▶ not-found
 *  main records a seal that this node has not applied ─▶ the client reconnects, and reads the sealed log
 * ```
 */
import type { Clock, Milliseconds } from '../../base/time.ts';
import { sealOf } from '../../projections/groups/seal.ts';
import type { Group } from '../../protocols/group/group.ts';
import type { ServedNode } from '../state/served-node.ts';
import type { Problem } from '../wire/problem.ts';
import { endInMain, goneProblem, sealedProblem } from './wire/group-end.ts';

/** The interval between checks whether the client has every entry. */
const CHECK_MS: Milliseconds = 50;
/** The host removes a log in its next round, so a longer wait would deliver nothing more. */
const GONE_MS_MAX: Milliseconds = 1000;

interface EndMonitorOptions {
  readonly node: Pick<ServedNode, 'main' | 'hosting'>;
  readonly group: Group;
  readonly clock: Clock;
  /** Reports whether the client has yet to be sent something that the group has applied. */
  readonly isBehind: () => boolean;
  /** Called once, with the reason. Without a reason, the client must reconnect for the last entries. */
  readonly onEnd: (reason: Problem | undefined) => void;
}

export class EndMonitor {
  readonly #options: EndMonitorOptions;
  #unlisten: readonly (() => void)[] = [];
  #cancelCheck: (() => void) | undefined;
  #gone: { readonly problem: Problem; readonly at: Milliseconds } | undefined;

  constructor(options: EndMonitorOptions) {
    this.#options = options;
  }

  /** The reason why the group's log can no longer be read, if it is gone. */
  get gone(): Problem | undefined {
    this.look();
    return this.#gone?.problem;
  }

  /** The problem that reports the seal, if the group has applied one. */
  get sealed(): Problem | undefined {
    if (this.#isMain) return undefined;
    const { id, machine } = this.#options.group;
    const seal = sealOf(machine.tables);
    return seal && sealedProblem(id, seal.sealed_index);
  }

  start(): void {
    const { node, group } = this.#options;
    if (this.#isMain || node.hosting === undefined) return;
    const look = (): void => void this.look();
    this.#unlisten = [group.advanced.listen(look), node.hosting.lifecycle.listen(look)];
    look();
  }

  /** Reports whether the group has ended. If so, `onEnd` follows. */
  look(): boolean {
    if (this.#isMain || !this.#hasEnded) return false;
    this.#noteGone();
    this.#cancelCheck ??= this.#checkLater();
    return true;
  }

  stop(): void {
    for (const unlisten of this.#unlisten) unlisten();
    this.#cancelCheck?.();
    this.#cancelCheck = () => undefined;
  }

  get #isMain(): boolean {
    return this.#options.group === this.#options.node.main;
  }

  get #hasEnded(): boolean {
    const { node, group } = this.#options;
    return (
      sealOf(group.machine.tables) !== undefined || endInMain(node.main, group.id) !== undefined
    );
  }

  /** Keeps the first reason, because a new group of the same name replaces the row that has it. */
  #noteGone(): void {
    const { node, group, clock } = this.#options;
    const problem = goneProblem(node.main, group.id);
    if (problem !== undefined) this.#gone ??= { problem, at: clock.monotonic() };
  }

  #checkLater(): () => void {
    return this.#options.clock.after(CHECK_MS, () => this.#check());
  }

  #check(): void {
    if (!this.#options.isBehind()) this.#end(this.sealed ?? this.gone);
    else if (this.#mayWait) this.#cancelCheck = this.#checkLater();
    else this.#end(this.gone);
  }

  get #mayWait(): boolean {
    if (this.#gone === undefined) return this.sealed !== undefined;
    return this.#options.clock.monotonic() - this.#gone.at < GONE_MS_MAX;
  }

  #end(reason: Problem | undefined): void {
    this.stop();
    this.#options.onEnd(reason);
  }
}
