/**
 * Passes requests for output to the workers that poll this node. Nodes never dial workers.
 *
 * ```
 *  ask ─▶ a mailbox of each process of the machine ─▶ its waiting poll returns ─▶ the worker posts the answer
 * ```
 *
 * A mailbox outlives its poll by `LINGER_MS`, so that no request is lost between two polls.
 */
import { randomUUID } from 'node:crypto';
import type { Clock, Milliseconds } from '../../base/time.ts';
import type { OutputAnswer, OutputRead, OutputRequests } from '../responses/output.ts';

const LINGER_MS: Milliseconds = 2_000;
/** The time that a worker has for its answer, beyond the wait that the request allows. */
export const ANSWER_MS: Milliseconds = 4_000;
const MAILBOXES_MAX = 10_000;
const PROCESSES_MAX = 256;
/** The limits on unanswered requests, in all and for one process. */
const PENDING_MAX = 4096;
const PENDING_EACH_MAX = 256;

/** `absent`: no worker of the machine polls. `silent`: one does, but it sent no answer in time. */
export const SILENCES = ['crowded', 'silent', 'absent'] as const;
export type Asked = OutputAnswer | { readonly kind: (typeof SILENCES)[number] };

type Requests = OutputRequests['requests'];

export interface Poll {
  readonly machine: string;
  /** Tells apart the workers of one machine. */
  readonly process: string;
  readonly within: Milliseconds;
  readonly signal: AbortSignal;
}

interface Mailbox {
  /** The requests that no poll has fetched yet, by id. */
  readonly unsent: Map<string, Requests[number]>;
  readonly pending: Map<string, (answer: Asked) => void>;
  /** Ends the waiting poll. */
  wake: (() => void) | undefined;
  cancelExpiry: () => void;
}

export class WorkerMailboxes {
  readonly #clock: Clock;
  readonly #nodeId: string;
  readonly #machines = new Map<string, Map<string, Mailbox>>();
  #size = 0;
  #pending = 0;

  constructor(clock: Clock, nodeId: string) {
    this.#clock = clock;
    this.#nodeId = nodeId;
  }

  /** Waits for requests. Resolves with undefined if there are too many workers. */
  poll(poll: Poll): Promise<Requests | undefined> {
    const mailbox = this.#machines.get(poll.machine)?.get(poll.process) ?? this.#open(poll);
    return mailbox === undefined ? Promise.resolve(undefined) : this.#wait(mailbox, poll);
  }

  /** Asks each worker of a machine. The promises never reject. */
  ask(machine: string, read: OutputRead): readonly Promise<Asked>[] {
    return this.#mailboxesOf(machine).map((mailbox) => this.#post(mailbox, read));
  }

  /** Settles a request, unless it was sent to another machine or is no longer pending. */
  answer(machine: string, id: string, answer: OutputAnswer): void {
    for (const { pending } of this.#mailboxesOf(machine)) pending.get(id)?.(answer);
  }

  /** Ends all polls and requests. */
  clear(): void {
    for (const [machine, processes] of this.#machines)
      for (const [process, mailbox] of processes) this.#close({ machine, process }, mailbox);
  }

  #mailboxesOf(machine: string): readonly Mailbox[] {
    return [...(this.#machines.get(machine)?.values() ?? [])];
  }

  #open({ machine, process }: Poll): Mailbox | undefined {
    const processes = this.#machines.get(machine) ?? new Map<string, Mailbox>();
    if (this.#size >= MAILBOXES_MAX || processes.size >= PROCESSES_MAX) return undefined;
    const mailbox: Mailbox = {
      unsent: new Map(),
      pending: new Map(),
      wake: undefined,
      cancelExpiry: () => undefined,
    };
    this.#machines.set(machine, processes.set(process, mailbox));
    this.#size += 1;
    return mailbox;
  }

  #close({ machine, process }: Pick<Poll, 'machine' | 'process'>, mailbox: Mailbox): void {
    for (const settle of mailbox.pending.values()) settle({ kind: 'absent' });
    mailbox.wake?.();
    mailbox.cancelExpiry();
    // The cast is safe because a machine is listed as long as it has a mailbox.
    const processes = this.#machines.get(machine) as Map<string, Mailbox>;
    processes.delete(process);
    if (processes.size === 0) this.#machines.delete(machine);
    this.#size -= 1;
  }

  #wait(mailbox: Mailbox, poll: Poll): Promise<Requests> {
    // A process has one poll at a time, so an earlier one is left over from a broken connection.
    mailbox.wake?.();
    mailbox.cancelExpiry();
    return new Promise((resolve) => {
      const wake = (): void => {
        cancel();
        poll.signal.removeEventListener('abort', wake);
        mailbox.wake = undefined;
        mailbox.cancelExpiry = this.#clock.after(LINGER_MS, () => this.#close(poll, mailbox));
        resolve([...mailbox.unsent.values()]);
        mailbox.unsent.clear();
      };
      const cancel = this.#clock.after(poll.within, wake);
      mailbox.wake = wake;
      poll.signal.addEventListener('abort', wake);
      if (mailbox.unsent.size > 0 || poll.signal.aborted) wake();
    });
  }

  #post(mailbox: Mailbox, read: OutputRead): Promise<Asked> {
    if (this.#pending >= PENDING_MAX || mailbox.pending.size >= PENDING_EACH_MAX)
      return Promise.resolve({ kind: 'crowded' });
    const id = `${randomUUID()}@${this.#nodeId}`;
    return new Promise((resolve) => {
      const settle = (answer: Asked): void => {
        cancel();
        mailbox.unsent.delete(id);
        mailbox.pending.delete(id);
        this.#pending -= 1;
        resolve(answer);
      };
      const cancel = this.#clock.after(read.wait_ms + ANSWER_MS, () => settle({ kind: 'silent' }));
      this.#pending += 1;
      mailbox.pending.set(id, settle);
      mailbox.unsent.set(id, { ...read, id });
      mailbox.wake?.();
    });
  }
}

/** Returns the node that made a request. */
export function originOf(id: string): string {
  return id.slice(id.indexOf('@') + 1);
}
