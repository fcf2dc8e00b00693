/**
 * One run of the worker's command, for one item.
 *
 * ```
 *  item ─▶ stdin, QUORATE_WORK_… ─▶ command ─▶ exit 0 ─▶ last line of stdout: the result
 *                                      ▲  └──▶ else ───▶ failed, with the end of stderr
 *  told to stop ─▶ SIGTERM ─▶ grace ─▶ SIGKILL, for the whole process group
 * ```
 */
import { type ChildProcessByStdio, spawn } from 'node:child_process';
import { once } from 'node:events';
import type { Readable, Writable } from 'node:stream';
import { parseList } from '../../base/quantities.ts';
import { type ClaimedWork, type WorkContext, WorkFailure } from '../../client/client.ts';
import type { Milliseconds } from '../../base/time.ts';
import { faultOfJson } from '../terminal/arguments.ts';
import { lastLineOf, LineTail } from './line-tail.ts';

type Child = ChildProcessByStdio<Writable, Readable, Readable>;

export interface ItemCommand {
  readonly words: readonly string[];
  readonly env: NodeJS.ProcessEnv;
  readonly graceMs: Milliseconds;
  readonly stdout: Writable;
  readonly stderr: Writable;
}

/** How long a background process that holds stdout open may delay the result. */
const LINGER_MS: Milliseconds = 1_000;
/** The service takes errors of 4096 characters. */
const ERROR_BYTES_MAX = 3_000;
/** A command to the service is at most 1 MiB, in which JSON may escape characters. */
const RESULT_BYTES_MAX = 256 * 1024;

/** Runs it to its end. @returns its result @throws WorkFailure where it does not exit with 0 */
export async function runItem(
  command: ItemCommand,
  item: ClaimedWork,
  { signal, gpus }: WorkContext,
): Promise<Readonly<Record<string, unknown>>> {
  const [program = '', ...words] = command.words;
  const env = { ...command.env, ...itemVariables(item, gpus, command.env) };
  // In its own process group, the command is stopped with all its children, and Ctrl-C reaches only the worker.
  const child = spawn(program, words, { env, detached: true, stdio: ['pipe', 'pipe', 'pipe'] });
  // The command need not read its input.
  child.stdin.on('error', () => undefined);
  child.stdin.end(`${JSON.stringify(item)}\n`);
  const stdout = tail(child.stdout, command.stdout, RESULT_BYTES_MAX);
  const stderr = tail(child.stderr, command.stderr, ERROR_BYTES_MAX);
  const forget = stopWhenTold(child, signal, command.graceMs);
  try {
    const ending = await ended(child);
    if (ending !== undefined) throw new WorkFailure([ending, stderr.text.trim()].join('\n').trim());
    return resultIn(stdout);
  } finally {
    forget();
  }
}

/** Passes a stream on at the pace of its reader, and remembers its end. */
function tail(from: Readable, to: Writable, bytes: number): LineTail {
  const kept = new LineTail(bytes);
  from.on('data', (chunk: Buffer) => {
    kept.add(chunk);
    if (to.write(chunk)) return;
    from.pause();
    void hasRoom(to).then(() => from.resume());
  });
  return kept;
}

/** Also resolves when the reader is gone: the command goes on without one. */
async function hasRoom(to: Writable): Promise<void> {
  const settled = new AbortController();
  const { signal } = settled;
  try {
    await Promise.race([once(to, 'drain', { signal }), once(to, 'close', { signal })]);
  } catch {
    // The screen handles its own errors.
  } finally {
    settled.abort();
  }
}

/** @returns the reason if the command failed */
function ended(child: Child): Promise<string | undefined> {
  return new Promise((resolve) => {
    child.once('error', (error) => resolve(`the command does not start: ${error.message}`));
    child.once('exit', (code, signal) => {
      const ending = endingOf(code, signal);
      child.once('close', () => resolve(ending));
      setTimeout(() => resolve(ending), LINGER_MS).unref();
    });
  });
}

function endingOf(code: number | null, signal: NodeJS.Signals | null): string | undefined {
  if (code === 0) return undefined;
  return code === null ? `ended by ${String(signal)}` : `exit code ${code}`;
}

/** @returns a function that ends the watch, and kills the remaining processes of a stopped command */
function stopWhenTold(child: Child, signal: AbortSignal, graceMs: Milliseconds): () => void {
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
  // It never started.
  if (pid === undefined) return;
  try {
    process.kill(-pid, signal);
  } catch {
    // All its processes have ended.
  }
}

/** A JSON object is the result as it is. Other text becomes its member `output`. */
function resultIn(stdout: LineTail): Readonly<Record<string, unknown>> {
  const line = lastLineOf(stdout);
  if (line === undefined)
    throw new WorkFailure(
      `the last line of stdout is longer than ${RESULT_BYTES_MAX} bytes; write a large result to a file and print its path`,
      { retryable: false },
    );
  return line === '' ? {} : (objectIn(line) ?? { output: line });
}

/** JSON that would lose digits counts as text: failing the item would throw its work away. */
function objectIn(line: string): Readonly<Record<string, unknown>> | undefined {
  return line.trimStart().startsWith('{') && faultOfJson(line) === undefined
    ? (JSON.parse(line.trim()) as Readonly<Record<string, unknown>>)
    : undefined;
}

function itemVariables(
  item: ClaimedWork,
  gpus: readonly number[],
  env: NodeJS.ProcessEnv,
): NodeJS.ProcessEnv {
  return {
    QUORATE_WORK_ID: item.work_id,
    QUORATE_WORK_TYPE: item.work_type,
    QUORATE_WORK_QUEUE: item.queue,
    QUORATE_WORK_ATTEMPT: String(item.attempt),
    QUORATE_WORK_TOKEN: String(item.token),
    ...(gpus.length > 0 && { CUDA_VISIBLE_DEVICES: devicesOf(gpus, env).join(',') }),
  };
}

/** The worker itself may be confined to some of the GPUs. */
function devicesOf(
  gpus: readonly number[],
  { CUDA_VISIBLE_DEVICES: visible = '' }: NodeJS.ProcessEnv,
): readonly string[] {
  const names = parseList(visible);
  return gpus.map((gpu) => names[gpu] ?? String(gpu));
}
