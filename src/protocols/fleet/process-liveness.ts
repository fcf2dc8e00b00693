/**
 * Tracks when each process of one node was last active. A node is alive as long as one of its processes is. The claims
 * of a process end if that process times out while another process of the node is still active.
 *
 * An outage silences all processes of a node, but not at the same instant. Claims that keep their lease therefore use
 * contact time, which advances only while some process of the node is active.
 */
import type { Milliseconds } from '../../base/time.ts';

/**
 * The maximum number of tracked processes. At this limit no process is reported as gone, because it may be untracked.
 */
export const PROCESSES_MAX = 256;

export class ProcessLiveness {
  readonly #last = new Map<number, Milliseconds>();
  /** The contact time at the last activity of each process in `#last`. */
  readonly #lastContact = new Map<number, Milliseconds>();
  readonly #gapMax: Milliseconds;
  #contact: Milliseconds = 0;
  #activeAt: Milliseconds | undefined;

  /** @param gapMax the most contact time that the gap between two activities adds */
  constructor(gapMax: Milliseconds) {
    this.#gapMax = gapMax;
  }

  /**
   * Records activity of a process.
   * @param since processes that were last active at or before this time may be evicted
   */
  note(process: number, at: Milliseconds, since: Milliseconds): void {
    if (this.#last.size >= PROCESSES_MAX) this.#forgetBefore(since);
    this.#advanceContact(at);
    if (this.#last.size >= PROCESSES_MAX && !this.#last.has(process)) return;
    this.#last.set(process, at);
    this.#lastContact.set(process, this.#contact);
  }

  /** Returns the contact time since the last activity of a process. */
  missedBy(process: number): Milliseconds {
    return this.#contact - (this.#lastContact.get(process) ?? 0);
  }

  /** Starts contact time from zero. */
  resetContact(): void {
    this.#contact = 0;
    this.#lastContact.clear();
  }

  /** Removes a process that reported a graceful shutdown. */
  forget(process: number): void {
    this.#last.delete(process);
    this.#lastContact.delete(process);
  }

  /** Reports whether the process has been inactive since `since` while another process has been active. */
  isGone(process: number, since: Milliseconds): boolean {
    if (this.#last.size >= PROCESSES_MAX) return false;
    const isHeard = (last = Number.NEGATIVE_INFINITY): boolean => last > since;
    return !isHeard(this.#last.get(process)) && [...this.#last.values()].some(isHeard);
  }

  #advanceContact(at: Milliseconds): void {
    this.#contact += Math.min(at - (this.#activeAt ?? at), this.#gapMax);
    this.#activeAt = at;
  }

  #forgetBefore(since: Milliseconds): void {
    for (const [process, last] of this.#last) if (last <= since) this.forget(process);
  }
}
