/**
 * Runs a task for many callers, one run at a time. A caller gets a run that begins after its call, so the result of a
 * linearizable read is valid for all who share it.
 */
export class SharedRun<Result> {
  readonly #task: () => Promise<Result>;
  #current: Promise<Result> | undefined;
  #next: Promise<Result> | undefined;

  constructor(task: () => Promise<Result>) {
    this.#task = task;
  }

  get isIdle(): boolean {
    return this.#current === undefined && this.#next === undefined;
  }

  run(): Promise<Result> {
    if (this.#next !== undefined) return this.#next;
    if (this.#current === undefined) return this.#begin();
    const begin = (): Promise<Result> => this.#begin();
    this.#next = this.#current.then(begin, begin);
    return this.#next;
  }

  #begin(): Promise<Result> {
    this.#next = undefined;
    // The task starts after the assignment, so that it may call `run` itself.
    this.#current = Promise.resolve()
      .then(this.#task)
      .finally(() => (this.#current = undefined));
    return this.#current;
  }
}
