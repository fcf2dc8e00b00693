/**
 * Distributes the output of one item's command.
 *
 * ```
 *  stdout, stderr ─▶ plain lines ─┬─▶ the same stream of the worker, with the item's id before each line
 *                                 ├─▶ the attempt's files, for `quorate work logs`
 *                                 └─▶ the end of stderr, for the error
 * ```
 */
import type { Clock } from '../../base/time.ts';
import { prefixLines } from './job-text.ts';
import type { AttemptWriter } from './attempt-writer.ts';
import { JobLines } from './job-lines.ts';
import { LineTail } from './line-tail.ts';
import type { OutputBuffer } from './output-buffer.ts';
import type { Redactor } from './secrets.ts';

/** Bytes of stderr to keep. The service accepts error messages of up to 4096 characters. */
const ERROR_BYTES_MAX = 3_000;

type StreamName = 'stdout' | 'stderr';
type Outlet = Pick<OutputBuffer, 'write'>;

export interface ItemOutputParts {
  readonly work_id: string;
  readonly output: Readonly<Record<StreamName, Outlet>>;
  /** Undefined if the worker keeps no output. */
  readonly writer: Pick<AttemptWriter, 'append' | 'close'> | undefined;
  readonly redactor: Redactor;
  readonly clock: Clock;
}

export class ItemOutput {
  readonly stdout: Outlet;
  readonly stderr: Outlet;
  readonly #parts: ItemOutputParts;
  readonly #streams: JobLines[] = [];
  readonly #error = new LineTail(ERROR_BYTES_MAX);

  constructor(parts: ItemOutputParts) {
    this.#parts = parts;
    this.stdout = this.#open('stdout');
    this.stderr = this.#open('stderr');
  }

  /** Returns the end of stderr, from the start of a line if it has several. */
  readError(): string {
    this.#flush();
    const text = this.#error.bytes.toString();
    const partial = this.#error.isCut ? text.trimEnd().indexOf('\n') + 1 : 0;
    return text.slice(partial).replace(/^\n+/, '').trimEnd();
  }

  close(): void {
    this.#flush();
    this.#parts.writer?.close();
  }

  #flush(): void {
    for (const stream of this.#streams) stream.flush();
  }

  #open(name: StreamName): Outlet {
    const { work_id, output, writer, redactor, clock } = this.#parts;
    let pauses: Promise<void>[] = [];
    const emit = (lines: string): void => {
      const bytes = Buffer.from(lines);
      if (name === 'stderr') this.#error.add(bytes);
      const named = Buffer.from(prefixLines(`${work_id} | `, lines));
      const asked = [writer?.append(bytes), output[name].write(named)];
      pauses = [...pauses, ...asked.filter((pause) => pause !== undefined)];
    };
    const stream = new JobLines({ clock, redactor, emit });
    this.#streams.push(stream);
    return {
      write: (chunk) => {
        pauses = [];
        stream.add(chunk);
        return pauses.length === 0 ? undefined : Promise.all(pauses).then(() => undefined);
      },
    };
  }
}
