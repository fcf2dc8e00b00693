/**
 * Runs the worker's command for one item.
 *
 * ```
 *  item ─▶ stdin, QUORATE_WORK_… ─▶ command ─▶ exit 0 ─▶ the last line of stdout is the result
 *                                      ▲  └──▶ else ───▶ the item fails, with the tail of stderr
 *  abort signal ─▶ SIGTERM ─▶ grace ─▶ SIGKILL, both to the whole process group
 * ```
 */
import { type ChildProcessByStdio, spawn } from 'node:child_process';
import { once } from 'node:events';
import type { Readable, Writable } from 'node:stream';
import { type ClaimedWork, type WorkContext, WorkFailure } from '../../client/client.ts';
import type { Milliseconds } from '../../base/time.ts';
import { findJsonError } from '../terminal/arguments.ts';
import { lastLineOf, LineTail } from './line-tail.ts';

type Child = ChildProcessByStdio<Writable, Readable, Readable>;

export interface ItemCommand {
  readonly words: readonly string[];
  readonly env: NodeJS.ProcessEnv;
  readonly variablesFor: (gpus: readonly number[]) => NodeJS.ProcessEnv;
  readonly graceMs: Milliseconds;
  readonly stdout: Writable;
  readonly stderr: Writable;
}

/** How long a background process that holds stdout open may delay the result. */
const LINGER_MS: Milliseconds = 1_000;
/** Bytes of stderr to keep. The service accepts error messages of up to 4096 characters. */
const ERROR_BYTES_MAX = 3_000;
/** Maximum size of a result. A request to the service is limited to 1 MiB, and JSON escaping can expand the text. */
const RESULT_BYTES_MAX = 256 * 1024;

/**
 * Runs the command to completion, and returns the item's result.
 * @throws WorkFailure if the command does not exit with 0.
 */
export async function runItem(
  command: ItemCommand,
  item: ClaimedWork,
  { signal, gpus }: WorkContext,
): Promise<Readonly<Record<string, unknown>>> {
  const [program = '', ...words] = command.words;
  const env = { ...command.env, ...itemVariables(item), ...command.variablesFor(gpus) };
  // A separate process group lets the worker stop the command with all its children, and keeps Ctrl-C from reaching the
  // command.
  const child = spawn(program, words, { env, detached: true, stdio: ['pipe', 'pipe', 'pipe'] });
  // The command need not read its input.
  child.stdin.on('error', () => undefined);
  child.stdin.end(`${JSON.stringify(item)}\n`);
  const stdout = tail(child.stdout, command.stdout, RESULT_BYTES_MAX);
  const stderr = tail(child.stderr, command.stderr, ERROR_BYTES_MAX);
  const forget = stopOnAbort(child, signal, command.graceMs);
  try {
    const ending = await waitForExit(child);
    if (ending !== undefined) throw new WorkFailure([ending, stderr.text.trim()].join('\n').trim());
    return resultIn(stdout);
  } finally {
    forget();
  }
}

/** Forwards a stream with backpressure, and keeps its last `bytes` bytes. */
function tail(from: Readable, to: Writable, bytes: number): LineTail {
  const kept = new LineTail(bytes);
  from.on('data', (chunk: Buffer) => {
    kept.add(chunk);
    if (to.write(chunk)) return;
    from.pause();
    void waitForDrain(to).then(() => from.resume());
  });
  return kept;
}

/**
 * Resolves when the stream drains. Also resolves if the stream closes or fails, so that the command continues without a
 * reader.
 */
async function waitForDrain(to: Writable): Promise<void> {
  const settled = new AbortController();
  const { signal } = settled;
  try {
    await Promise.race([once(to, 'drain', { signal }), once(to, 'close', { signal })]);
  } catch {
    // `Screen` handles the errors of its streams.
  } finally {
    settled.abort();
  }
}

/** Waits for the command to exit. Returns the failure reason, or undefined on success. */
function waitForExit(child: Child): Promise<string | undefined> {
  return new Promise((resolve) => {
    child.once('error', (error) => resolve(`the command does not start: ${error.message}`));
    child.once('exit', (code, signal) => {
      const ending = describeExit(code, signal);
      child.once('close', () => resolve(ending));
      setTimeout(() => resolve(ending), LINGER_MS).unref();
    });
  });
}

function describeExit(code: number | null, signal: NodeJS.Signals | null): string | undefined {
  if (code === 0) return undefined;
  return code === null ? `ended by ${String(signal)}` : `exit code ${code}`;
}

/**
 * Stops the process group when `signal` aborts. Returns a cleanup function, which removes the listener and kills any
 * remaining processes of an aborted command.
 */
function stopOnAbort(child: Child, signal: AbortSignal, graceMs: Milliseconds): () => void {
  let timer: NodeJS.Timeout | undefined;
  const stop = (): void => {
    killGroup(child, 'SIGTERM');
    timer = setTimeout(() => killGroup(child, 'SIGKILL'), graceMs);
  };
  if (signal.aborted) stop();
  else signal.addEventListener('abort', stop, { once: true });
  return () => {
    signal.removeEventListener('abort', stop);
    clearTimeout(timer);
    if (signal.aborted) killGroup(child, 'SIGKILL');
  };
}

function killGroup({ pid }: Child, signal: NodeJS.Signals): void {
  // The process failed to spawn.
  if (pid === undefined) return;
  try {
    process.kill(-pid, signal);
  } catch {
    // All processes of the group have already exited.
  }
}

/**
 * Parses the last line of stdout. A JSON object is used as the result, and any other text is wrapped as `{ output }`.
 */
function resultIn(stdout: LineTail): Readonly<Record<string, unknown>> {
  const line = lastLineOf(stdout);
  if (line === undefined)
    throw new WorkFailure(
      `the last line of stdout is longer than ${RESULT_BYTES_MAX} bytes; write a large result to a file and print its path`,
      { retryable: false },
    );
  return line === '' ? {} : (objectIn(line) ?? { output: line });
}

/**
 * Parses the line as a JSON object. JSON that would lose digits is treated as plain text, because failing the item
 * would discard its work.
 */
function objectIn(line: string): Readonly<Record<string, unknown>> | undefined {
  return line.trimStart().startsWith('{') && findJsonError(line) === undefined
    ? (JSON.parse(line.trim()) as Readonly<Record<string, unknown>>)
    : undefined;
}

function itemVariables(item: ClaimedWork): NodeJS.ProcessEnv {
  return {
    QUORATE_WORK_ID: item.work_id,
    QUORATE_WORK_TYPE: item.work_type,
    QUORATE_WORK_QUEUE: item.queue,
    QUORATE_WORK_ATTEMPT: String(item.attempt),
    QUORATE_WORK_TOKEN: String(item.token),
  };
}
