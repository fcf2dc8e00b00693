/**
 * The idempotency keys and session numbers of commands in flight. If a retry arrives before its first attempt is decided,
 * it has to wait, and is not proposed twice. Bounded by the number of commands in flight.
 */
import type { Command, RetryMark } from '../../log/format/command.ts';

export class InFlight {
  readonly #marks = new Set<string>();

  /** @returns false when the same command is already under way */
  enter(command: Command): boolean {
    const mark = markOf(command);
    if (mark === undefined) return true;
    if (this.#marks.has(mark)) return false;
    this.#marks.add(mark);
    return true;
  }

  leave(command: Command): void {
    const mark = markOf(command);
    if (mark !== undefined) this.#marks.delete(mark);
  }
}

function markOf({ once, actor = '' }: Command): string | undefined {
  return once === undefined ? undefined : textOf(once, actor);
}

function textOf(once: RetryMark, actor: string): string {
  if ('client' in once) return `${once.client}/${once.slot}/${once.seq}`;
  return 'session' in once ? `${once.session}/${once.seq}` : `${actor}\u0000${once.key}`;
}
