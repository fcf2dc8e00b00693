/** The part of the node's memory for clients that watches may use. */
import { ByteBudget } from '../../base/byte-budget.ts';

/** A quarter of the budget for clients. Its bytes count in both. */
export class WatchMemory extends ByteBudget {
  readonly #clients: ByteBudget;

  constructor(clients: ByteBudget) {
    super(clients.limit / 4, () => clients.isFull);
    this.#clients = clients;
  }

  override take(bytes: number): void {
    super.take(bytes);
    this.#clients.take(bytes);
  }

  override release(bytes: number): void {
    super.release(bytes);
    this.#clients.release(bytes);
  }
}
