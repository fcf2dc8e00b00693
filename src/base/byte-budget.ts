/**
 * A memory limit shared by many users. The last allocation may exceed the limit, so that a large allocation is not
 * rejected forever.
 */
export class ByteBudget {
  readonly limit: number;
  readonly #isTight: () => boolean;
  #used = 0;

  /** @param isTight reports whether the heap is almost full. If so, only an eighth of the limit can be used. */
  constructor(limit: number, isTight: () => boolean) {
    this.#isTight = isTight;
    this.limit = limit;
  }

  get used(): number {
    return this.#used;
  }

  get isFull(): boolean {
    return this.#used >= this.limit || (this.#used >= this.limit / 8 && this.#isTight());
  }

  take(bytes: number): void {
    this.#used += bytes;
  }

  release(bytes: number): void {
    this.#used -= bytes;
  }
}

export function formatMib(bytes: number): string {
  return `${Math.round(bytes / 1024 ** 2)} MiB`;
}
