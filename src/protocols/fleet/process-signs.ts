/**
 * When each process of one node was last heard. A node lives while one of its processes does; the claims of a process end
 * when it is silent while another one is heard.
 */
import type { Milliseconds } from '../../base/time.ts';

/** Where more processes have one name, none of them is found gone: the others may just not be remembered. */
export const PROCESSES_MAX = 256;

export class ProcessSigns {
  readonly #last = new Map<number, Milliseconds>();

  /** @param since who was last heard before may be forgotten */
  note(process: number, at: Milliseconds, since: Milliseconds): void {
    if (this.#last.size >= PROCESSES_MAX) this.#forgetBefore(since);
    if (this.#last.size < PROCESSES_MAX || this.#last.has(process)) this.#last.set(process, at);
  }

  /** It said that it stops. */
  forget(process: number): void {
    this.#last.delete(process);
  }

  /** Whether a process was not heard since then, and it is known that another one was. */
  isGone(process: number, since: Milliseconds): boolean {
    if (this.#last.size >= PROCESSES_MAX) return false;
    const isHeard = (last = Number.NEGATIVE_INFINITY): boolean => last > since;
    return !isHeard(this.#last.get(process)) && [...this.#last.values()].some(isHeard);
  }

  #forgetBefore(since: Milliseconds): void {
    for (const [process, last] of this.#last) if (last <= since) this.#last.delete(process);
  }
}
