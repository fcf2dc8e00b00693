/** Collects the effects of a core until the host takes them. */
import type { Effects, Fetch, RequestResult, Trace } from './input.ts';
import type { Message } from './messages.ts';

export type OutboxEffects = Pick<Effects, 'send' | 'settled' | 'fetch' | 'need_snapshot' | 'trace'>;

/** A shared empty list. Most turns produce only one or two kinds of effect, so this saves allocations. */
const NONE: readonly never[] = Object.freeze([]);

export class Outbox {
  #send: Message[] = [];
  #settled: RequestResult[] = [];
  #fetch: Fetch[] = [];
  #needSnapshot: { readonly peer: string; readonly at_least: number }[] = [];
  #trace: Trace[] = [];

  send(message: Message): void {
    this.#send.push(message);
  }

  settle(settled: RequestResult): void {
    this.#settled.push(settled);
  }

  fetch(fetch: Fetch): void {
    this.#fetch.push(fetch);
  }

  needSnapshot(peer: string, atLeast: number): void {
    this.#needSnapshot.push({ peer, at_least: atLeast });
  }

  trace(trace: Trace): void {
    this.#trace.push(trace);
  }

  drain(): OutboxEffects {
    const gathered = {
      send: drained(this.#send),
      settled: drained(this.#settled),
      fetch: drained(this.#fetch),
      need_snapshot: drained(this.#needSnapshot),
      trace: drained(this.#trace),
    };
    this.#send = emptied(this.#send);
    this.#settled = emptied(this.#settled);
    this.#fetch = emptied(this.#fetch);
    this.#needSnapshot = emptied(this.#needSnapshot);
    this.#trace = emptied(this.#trace);
    return gathered;
  }
}

function drained<Item>(items: Item[]): readonly Item[] {
  return items.length === 0 ? NONE : items;
}

/** Returns a new array if `items` was passed to the host, and reuses `items` if it is empty. */
function emptied<Item>(items: Item[]): Item[] {
  return items.length === 0 ? items : [];
}
