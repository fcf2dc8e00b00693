/**
 * Records and reads the history of client operations that the checker verifies.
 *
 * An operation has one of three results. *Answered*: it took effect once, between call and response. *Without effect*:
 * the system reported that nothing happened. *Open*: the result is unknown, so it may take effect at any later time, or
 * never.
 *
 * A history file has one JSON object per line, in event order. It stays readable if its writer is killed mid-line:
 *
 * ```
 *  {"call":17,"at":81203341,"client":"c3","key":"lock/a","input":{"kind":"acquire",…}}
 *  {"answer":17,"at":81204120,"output":{"kind":"granted","token":42}}
 *  {"nothing":18,"at":81204150}
 * ```
 *
 * `at` is in microseconds of the monotonic clock that all processes of a machine share.
 */
import { once } from 'node:events';
import { createReadStream, createWriteStream, type WriteStream } from 'node:fs';
import { createInterface } from 'node:readline';

export type Answer<Output = unknown> =
  | { readonly kind: 'answered'; readonly at: number; readonly output: Output }
  | { readonly kind: 'open' };

export interface Operation<Input = unknown, Output = unknown> {
  readonly id: number;
  readonly client: string;
  /** The object of the operation. Each key is checked separately. */
  readonly key: string;
  readonly input: Input;
  readonly calledAt: number;
  readonly answer: Answer<Output>;
  /** The idempotency key of all attempts, if there is one. */
  readonly once?: string | undefined;
}

export type Asked = Pick<Operation, 'client' | 'key' | 'input' | 'once'>;

type Line =
  | ({ readonly call: number; readonly at: number } & Asked)
  | { readonly answer: number; readonly at: number; readonly output: unknown }
  | { readonly nothing: number; readonly at: number };

/** Microseconds since the machine started. */
export function microseconds(): number {
  return Number(process.hrtime.bigint() / 1000n);
}

/** Appends events to a history file. All clients of a process share one recorder. */
export class Recorder {
  readonly #file: WriteStream;
  readonly #now: () => number;
  #calls = 0;
  #answers = 0;

  private constructor(file: WriteStream, now: () => number) {
    this.#file = file;
    this.#now = now;
  }

  /** Creates the file. Throws if it exists, so that no history is overwritten. */
  static async open(path: string, now: () => number = microseconds): Promise<Recorder> {
    const file = createWriteStream(path, { flags: 'wx' });
    await once(file, 'open');
    return new Recorder(file, now);
  }

  get calls(): number {
    return this.#calls;
  }

  get answers(): number {
    return this.#answers;
  }

  /** Records a call, and returns the operation's id. Must run before the request is sent. */
  call(asked: Asked): number {
    this.#calls += 1;
    this.#write({ call: this.#calls, at: this.#now(), ...asked });
    return this.#calls;
  }

  /** Records a response. Must run after the complete response has arrived. */
  answered(call: number, output: unknown): void {
    this.#answers += 1;
    this.#write({ answer: call, at: this.#now(), output });
  }

  /** Records that the operation had no effect. */
  withoutEffect(call: number): void {
    this.#write({ nothing: call, at: this.#now() });
  }

  async close(): Promise<void> {
    this.#file.end();
    await once(this.#file, 'close');
  }

  #write(line: Line): void {
    this.#file.write(`${JSON.stringify(line)}\n`);
  }
}

/** The operations of a written history that may have had an effect, in the order of their calls. */
export async function readHistory(path: string): Promise<readonly Operation[]> {
  const collector = new Collector();
  const lines = createInterface({ input: createReadStream(path), crlfDelay: Infinity });
  for await (const text of lines) {
    const line = parsed(text);
    if (line !== undefined) collector.take(line);
  }
  return collector.operations();
}

/** The process may have been killed while it wrote the last line. */
function parsed(text: string): Line | undefined {
  try {
    return JSON.parse(text) as Line;
  } catch {
    return undefined;
  }
}

/** Puts calls and answers together. */
class Collector {
  readonly #operations = new Map<number, Operation>();

  take(line: Line): void {
    if ('call' in line) {
      const { call: id, at: calledAt, client, key, input, once } = line;
      const answer = { kind: 'open' } as const;
      this.#operations.set(id, { id, client, key, input, once, calledAt, answer });
    } else if ('answer' in line) {
      const { at, output } = line;
      const asked = this.#called(line.answer);
      this.#operations.set(asked.id, { ...asked, answer: { kind: 'answered', at, output } });
    } else {
      this.#operations.delete(this.#called(line.nothing).id);
    }
  }

  operations(): readonly Operation[] {
    return [...this.#operations.values()];
  }

  #called(id: number): Operation {
    const asked = this.#operations.get(id);
    if (asked === undefined) throw new Error(`operation ${id} ended and was never called`);
    return asked;
  }
}

/** Groups operations by key, in the order of each key's first call. */
export function byKey(operations: Iterable<Operation>): ReadonlyMap<string, readonly Operation[]> {
  const groups = new Map<string, Operation[]>();
  for (const operation of operations) {
    const group = groups.get(operation.key);
    if (group === undefined) groups.set(operation.key, [operation]);
    else group.push(operation);
  }
  return groups;
}

/** Returns the time of the response, or Infinity for an open operation. */
export function answeredAt({ answer }: Operation): number {
  return answer.kind === 'open' ? Number.POSITIVE_INFINITY : answer.at;
}
