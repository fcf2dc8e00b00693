/**
 * Tracks when each process of one node was last active. A node is alive as long as one of its processes is. The claims
 * of a process end if that process times out while another process of the node is still active.
 */
import type { Milliseconds } from '../../base/time.ts';

/**
 * The maximum number of tracked processes. At this limit no process is reported as gone, because it may be untracked.
 */
export const PROCESSES_MAX = 256;

export class ProcessLiveness {
  readonly #last = new Map<number, Milliseconds>();

  /**
   * Records activity of a process.
   * @param since processes that were last active at or before this time may be evicted
   */
  note(process: number, at: Milliseconds, since: Milliseconds): void {
    if (this.#last.size >= PROCESSES_MAX) this.#forgetBefore(since);
    if (this.#last.size < PROCESSES_MAX || this.#last.has(process)) this.#last.set(process, at);
  }

  /** Removes a process that reported a graceful shutdown. */
  forget(process: number): void {
    this.#last.delete(process);
  }

  /** Reports whether the process has been inactive since `since` while another process has been active. */
  isGone(process: number, since: Milliseconds): boolean {
    if (this.#last.size >= PROCESSES_MAX) return false;
    const isHeard = (last = Number.NEGATIVE_INFINITY): boolean => last > since;
    return !isHeard(this.#last.get(process)) && [...this.#last.values()].some(isHeard);
  }

  #forgetBefore(since: Milliseconds): void {
    for (const [process, last] of this.#last) if (last <= since) this.#last.delete(process);
  }
}
