/**
 * Runs the view of the past in a child process with a low priority and its own heap, so that neither its work nor its
 * death disturbs the node. A worker thread would not do, because `--max-old-space-size` overrides a thread's limit.
 */
import { type ChildProcess, fork } from 'node:child_process';
import { constants, setPriority } from 'node:os';
import { extname, join } from 'node:path';
import { getHeapStatistics } from 'node:v8';
import type { Logger } from 'pino';
import { PastReader } from '../../api/past/past-reader.ts';
import {
  PastError,
  type ViewCalls,
  type ViewPort,
  type ViewResult,
} from '../../api/past/view-port.ts';
import { problem, type Problem } from '../../api/wire/problem.ts';
import { formatMib } from '../../base/byte-budget.ts';
import { realClock } from '../../base/real-clock.ts';
import { Cgroups } from './cgroup.ts';
import { MemoryMeter } from './host-memory.ts';
import { REAL_SYSTEM } from './host-system.ts';

export interface ViewCallMessage {
  readonly id: number;
  readonly name: keyof ViewCalls;
  readonly argument: unknown;
}

export interface ViewResultMessage {
  readonly id: number;
  readonly result?: unknown;
  readonly error?: Error;
}

const MIB = 1024 * 1024;
const EXTENSION = extname(import.meta.filename);
const MAIN = join(import.meta.dirname, `past-main${EXTENSION}`);
const LOADER = EXTENSION === '.ts' ? ['--import', 'tsx'] : [];
/** The least heap that the default setting starts a view with. */
const HEAP_BYTES_MIN = 64 * MIB;
/** How much of the child's error output is kept for the log. */
const OUTPUT_LENGTH_MAX = 4096;

type PastLogger = Pick<Logger, 'info' | 'warn'>;

/**
 * Returns the reader of a node, or undefined if reading the past is turned off.
 * @param bytes the value of `PAST_MEMORY`
 */
export function createPastReader(
  bytes: number | undefined,
  logger: PastLogger,
): PastReader | undefined {
  if (bytes === 0) return undefined;
  const { heap_size_limit: own } = getHeapStatistics();
  const startView = async (): Promise<ViewPort> =>
    new ViewProcess(heapFor(bytes, { free: await freeMemory(), own }), logger);
  return new PastReader({ clock: realClock, startView });
}

async function freeMemory(): Promise<number> {
  const meter = new MemoryMeter(REAL_SYSTEM, new Cgroups(REAL_SYSTEM.readText));
  return meter.limit * (1 - (await meter.read()));
}

/**
 * Returns the heap of a view. By default it is that of the node, but leaves half of the free memory to others.
 * @throws PastError if too little memory is free.
 */
export function heapFor(
  setting: number | undefined,
  { free, own }: { readonly free: number; readonly own: number },
): number {
  const needed = setting ?? 2 * HEAP_BYTES_MIN;
  if (free >= needed) return setting ?? Math.min(own, free / 2);
  const detail = `reading the past needs ${formatMib(needed)} of free memory, and this node has ${formatMib(free)}; ask another node, or lower PAST_MEMORY`;
  throw new PastError(problem('backpressure', detail, { retry_after_seconds: 10 }));
}

interface PendingCall {
  resolve(result: unknown): void;
  reject(error: Error): void;
}

class ViewProcess implements ViewPort {
  readonly #child: ChildProcess;
  readonly #ended: Promise<void>;
  /** The driver has at most one call in flight. */
  readonly #pending = new Map<number, PendingCall>();
  #calls = 0;
  #output = '';
  #failure: PastError | undefined;

  constructor(heap: number, logger: PastLogger) {
    const child = fork(MAIN, {
      execArgv: [...LOADER, `--max-old-space-size=${Math.ceil(heap / MIB)}`],
      // The view needs none of the node's secrets, and NODE_OPTIONS could open a debugger's port twice.
      env: { LD_LIBRARY_PATH: process.env['LD_LIBRARY_PATH'] },
      serialization: 'advanced',
      stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
    });
    this.#child = child;
    lowerPriority(child);
    logger.info({ child: child.pid, heap_bytes: Math.round(heap) }, 'past_view_started');
    child.stderr?.on('data', (text: Buffer) => this.#keepOutput(String(text)));
    child.on('message', (message: ViewResultMessage) => this.#receive(message));
    this.#ended = new Promise<Ending>((resolve) => {
      child.on('error', ({ message }) => resolve({ signal: null, output: message }));
      child.once('close', (_code, signal) => resolve({ signal, output: this.#output }));
    }).then((ending) => {
      if (this.isOpen) logger.warn({ child: child.pid, ...ending }, 'past_view_died');
      this.#fail(problemOf(ending, heap));
    });
  }

  get isOpen(): boolean {
    return this.#failure === undefined;
  }

  call<Name extends keyof ViewCalls>(
    name: Name,
    argument: Parameters<ViewCalls[Name]>[0],
  ): Promise<ViewResult<Name>> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    const id = (this.#calls += 1);
    return new Promise((resolve, reject) => {
      this.#pending.set(id, { resolve, reject });
      // A message fails only if the child has ended, which fails the call as well.
      this.#child.send({ id, name, argument } satisfies ViewCallMessage, () => undefined);
    });
  }

  close(): Promise<void> {
    this.#fail(INTERRUPTED);
    // The view has nothing to save.
    this.#child.kill('SIGKILL');
    return this.#ended;
  }

  #receive({ id, result, error }: ViewResultMessage): void {
    const call = this.#pending.get(id);
    this.#pending.delete(id);
    if (error === undefined) call?.resolve(result);
    else call?.reject(error);
  }

  #keepOutput(text: string): void {
    this.#output = (this.#output + text).slice(0, OUTPUT_LENGTH_MAX);
  }

  #fail(found: Problem): void {
    const failure = (this.#failure ??= new PastError(found));
    for (const call of this.#pending.values()) call.reject(failure);
    this.#pending.clear();
  }
}

/** The lowest priority is not used, because the view would make no progress on a machine that is always busy. */
function lowerPriority({ pid }: ChildProcess): void {
  try {
    if (pid !== undefined) setPriority(pid, constants.priority.PRIORITY_BELOW_NORMAL);
  } catch {
    // The child has ended already, or has inherited a priority that is lower still.
  }
}

interface Ending {
  readonly signal: NodeJS.Signals | null;
  readonly output: string;
}

const INTERRUPTED = problem(
  'past-not-ready',
  'the process that reads the past was ended; send the request again, which starts a new one',
  { progress: { phase: 'loading', done: 0, total: 0 } },
);

const SENT_BY_OTHERS: ReadonlySet<unknown> = new Set(['SIGKILL', 'SIGTERM', 'SIGINT', 'SIGHUP']);

/** A process that was killed is worth starting again. One that failed by itself would fail again. */
function problemOf({ signal, output }: Ending, heap: number): Problem {
  if (SENT_BY_OTHERS.has(signal)) return INTERRUPTED;
  return problem(
    'past-unavailable',
    /out of memory|\bOOM\b/.test(output)
      ? `this state does not fit into the ${formatMib(heap)} that the node has for reading the past; raise PAST_MEMORY, or ask another node`
      : 'the process that reads the past has failed; look for past_view_died in the log of the node',
  );
}
