/**
 * Reads the progress that a command writes to `QUORATE_PROGRESS_FILE`. The last line counts, so the command may
 * overwrite the file or append to it.
 *
 * ```
 *  40% epoch 4        4/10 shards        0.4        loading the data
 * ```
 */
import { constants } from 'node:fs';
import { open } from 'node:fs/promises';
import { sleepUnlessAborted } from '../../base/sleep.ts';
import type { Clock, Milliseconds } from '../../base/time.ts';
import { plainText } from './job-text.ts';
import type { Redactor } from './secrets.ts';

const READ_MS: Milliseconds = 500;
const TAIL_BYTES = 4096;

export interface Progress {
  readonly fraction: number | null;
  readonly message: string;
}

const PERCENT = /^(\d+(?:\.\d+)?) ?%[\s:,]*(.*)$/;
const COUNT = /^(\d+) ?\/ ?(\d+)(?![\w/.])/;
/** A whole number counts only without a message, as in `1`, and not in `1 file left`. */
const FRACTION = /^(0?\.\d+|1\.0+|\d(?:\.\d+)?e-\d+|[01]$)(?:\s+(.*))?$/;

/** A count stays in the message, because it says more than its fraction. */
export function parseProgress(line: string): Progress {
  const [, done, total] = COUNT.exec(line) ?? [];
  if (Number(total) > 0) return { fraction: Number(done) / Number(total), message: line };
  return parseShare(line, PERCENT, 100) ?? parseFraction(line);
}

function parseFraction(line: string): Progress {
  return parseShare(line, FRACTION, 1) ?? { fraction: null, message: line };
}

function parseShare(line: string, form: RegExp, whole: number): Progress | undefined {
  const [, share, message = ''] = form.exec(line) ?? [];
  return share === undefined ? undefined : { fraction: Number(share) / whole, message };
}

export interface ProgressWatch {
  readonly path: string;
  readonly clock: Clock;
  readonly redactor: Redactor;
  readonly report: (fraction: number | null, message: string) => void;
}

/** Reports each change until the signal is aborted. Never rejects. */
export async function watchProgress(watch: ProgressWatch, signal: AbortSignal): Promise<void> {
  let reported = '';
  while (await sleepUnlessAborted(watch.clock, READ_MS, signal)) {
    // The file is empty for a moment while it is overwritten.
    const line = await readLastLine(watch.path).catch(() => '');
    if (line === '' || line === reported) continue;
    reported = line;
    const { fraction, message } = parseProgress(watch.redactor.redact(line));
    watch.report(fraction, message);
  }
}

async function readLastLine(path: string): Promise<string> {
  // Without O_NONBLOCK, opening a FIFO would wait for a writer.
  const file = await open(path, constants.O_RDONLY | constants.O_NONBLOCK);
  try {
    const from = Math.max(0, (await file.stat()).size - TAIL_BYTES);
    const { buffer, bytesRead } = await file.read(Buffer.alloc(TAIL_BYTES), 0, TAIL_BYTES, from);
    const lines = plainText(buffer.toString('utf8', 0, bytesRead))
      .trimEnd()
      .split('\n');
    // A line whose start was not read could begin in the middle of a secret.
    const [last = ''] = lines.slice(Number(from > 0)).slice(-1);
    return last.replaceAll('\t', ' ').trim();
  } finally {
    await file.close();
  }
}
