/**
 * Queues the reads of the past for the node's one view, which it starts on demand and ends when it is idle.
 *
 * ```
 *  read ─▶ queued ─▶ running ─▶ finished ─▶ answer
 *            └─────────┴─ timeout ─▶ `past-not-ready` with progress; the same read, sent again, joins this one
 * ```
 *
 * A read that timed out keeps its place, and then its answer, for a while. Otherwise two callers who ask for distant
 * indices would move the view back and forth, and neither would get an answer.
 */
import { withTimeout } from '../../base/deadline.ts';
import type { Clock, Milliseconds } from '../../base/time.ts';
import { Compacted } from '../../log/format/log-error.ts';
import { problem, type Problem } from '../wire/problem.ts';
import { type PastLog, tooOld } from './past-log.ts';
import { type Errand, ErrandAbandoned, type PastProgress, ViewDriver } from './view-driver.ts';
import { PastError, type ViewPort } from './view-port.ts';

/** The number of reads that may wait for the view. */
export const WAITING_MAX = 16;
export const IDLE_MS: Milliseconds = 5 * 60_000;
/** How long a read that timed out is kept for its caller. */
const RETRY_MS: Milliseconds = 10_000;

export interface PastReaderOptions {
  readonly clock: Clock;
  /** @throws PastError if no view can be started. */
  readonly startView: () => Promise<ViewPort>;
}

export interface PastRead<Answer> {
  readonly log: PastLog;
  /** Reads with the same key have the same answer. */
  readonly key: string;
  readonly run: (driver: ViewDriver, errand: Errand) => Promise<Answer>;
}

export interface Patience {
  readonly timeout: Milliseconds;
  /** Aborted when the caller disconnects. */
  readonly gone: AbortSignal;
}

export type PastResult<Answer> =
  | { readonly kind: 'answer'; readonly answer: Answer }
  | { readonly kind: 'problem'; readonly problem: Problem };

type Ending = PastResult<unknown> | { readonly kind: 'error'; readonly error: unknown };

class Job {
  readonly read: PastRead<unknown>;
  readonly ended: Promise<Ending>;
  state: 'queued' | 'running' | 'finished' = 'queued';
  progress: PastProgress = { phase: 'loading', done: 0, total: 0 };
  /** The number of callers that are waiting. */
  callers = 0;
  /** The monotonic time until which a caller is expected back. */
  keptUntil = Number.NEGATIVE_INFINITY;
  #resolve: (ending: Ending) => void = () => undefined;

  constructor(read: PastRead<unknown>) {
    this.read = read;
    this.ended = new Promise((resolve) => (this.#resolve = resolve));
  }

  isWanted(now: Milliseconds): boolean {
    return this.callers > 0 || now < this.keptUntil;
  }

  end(ending: Ending): void {
    this.state = 'finished';
    this.#resolve(ending);
  }
}

const CROWDED = problem(
  'backpressure',
  `${WAITING_MAX} reads of the past wait at this node already; try again later, or ask another node`,
  { limit: WAITING_MAX },
);
const STOPPED = problem('shutting-down', 'this node is stopping; ask another node');

export class PastReader {
  readonly #options: PastReaderOptions;
  /** The jobs by key, oldest first. */
  readonly #jobs = new Map<string, Job>();
  #view: { readonly port: ViewPort; readonly driver: ViewDriver } | undefined;
  #working: Promise<void> | undefined;
  #cancelIdleEnd: () => void = () => undefined;
  #stopped = false;

  constructor(options: PastReaderOptions) {
    this.#options = options;
  }

  async read<Answer>(read: PastRead<Answer>, patience: Patience): Promise<PastResult<Answer>> {
    const job = this.#stopped ? STOPPED : this.#admit(read);
    if (!(job instanceof Job)) return { kind: 'problem', problem: job };
    const ending = await this.#await(job, patience);
    if (ending.kind === 'error') throw ending.error;
    // The cast is safe because reads with the same key have the same answer.
    return ending as PastResult<Answer>;
  }

  /** Ends the view, and fails the reads that wait. */
  async stop(): Promise<void> {
    this.#stopped = true;
    for (const job of this.#jobs.values()) job.end({ kind: 'problem', problem: STOPPED });
    this.#jobs.clear();
    await this.#endView();
    await this.#working;
    // The last job may have started a view meanwhile.
    await this.#endView();
  }

  #admit(read: PastRead<unknown>): Job | Problem {
    this.#dropUnwanted(this.#now);
    const known = this.#jobs.get(read.key);
    if (known !== undefined) return known;
    // A caller who is present goes before those who are only expected back.
    if (this.#isFull) this.#dropUnwanted(Number.POSITIVE_INFINITY);
    if (this.#isFull) return CROWDED;
    const job = new Job(read);
    this.#jobs.set(read.key, job);
    return job;
  }

  get #isFull(): boolean {
    return this.#jobs.size > WAITING_MAX;
  }

  get #now(): Milliseconds {
    return this.#options.clock.monotonic();
  }

  #dropUnwanted(now: Milliseconds): void {
    for (const [key, job] of this.#jobs)
      if (job.state !== 'running' && !job.isWanted(now)) this.#jobs.delete(key);
  }

  async #await(job: Job, { timeout: within, gone }: Patience): Promise<Ending> {
    job.callers += 1;
    this.#wake();
    const { clock } = this.#options;
    const waiting = { clock, within, otherwise: 'late' } as const;
    const ending = await withTimeout(unlessAborted(job.ended, gone), waiting);
    job.callers -= 1;
    job.keptUntil = ending === 'late' ? this.#now + RETRY_MS : Number.NEGATIVE_INFINITY;
    if (typeof ending === 'string') return { kind: 'problem', problem: this.#notReady(job) };
    this.#dropUnwanted(this.#now);
    return ending;
  }

  #notReady(job: Job): Problem {
    const unfinished = [...this.#jobs.values()].filter(({ state }) => state !== 'finished');
    const waiting = { phase: 'waiting', done: 0, total: unfinished.indexOf(job) } as const;
    return notReady(job.state === 'queued' ? waiting : job.progress);
  }

  #wake(): void {
    this.#working ??= Promise.resolve().then(() => this.#work());
  }

  async #work(): Promise<void> {
    this.#cancelIdleEnd();
    for (let job = this.#next(); job !== undefined; job = this.#next()) await this.#run(job);
    this.#working = undefined;
    if (this.#stopped) return;
    this.#cancelIdleEnd = this.#options.clock.after(IDLE_MS, () => {
      this.#dropUnwanted(this.#now);
      void this.#endView();
    });
  }

  #next(): Job | undefined {
    this.#dropUnwanted(this.#now);
    return [...this.#jobs.values()].find(({ state }) => state === 'queued');
  }

  async #run(job: Job): Promise<void> {
    job.state = 'running';
    const { log, run } = job.read;
    const errand: Errand = {
      log,
      report: (progress) => (job.progress = progress),
      shouldYield: () => this.#stopped || (!job.isWanted(this.#now) && this.#next() !== undefined),
    };
    try {
      job.end({ kind: 'answer', answer: await run(await this.#driver(), errand) });
    } catch (error) {
      // A caller may have joined since the job yielded.
      if (error instanceof ErrandAbandoned) job.state = 'queued';
      else job.end(await endingOf(error, log).catch(() => ({ kind: 'error', error })));
    }
  }

  async #driver(): Promise<ViewDriver> {
    if (this.#view?.port.isOpen === true) return this.#view.driver;
    const port = await this.#options.startView();
    this.#view = { port, driver: new ViewDriver(port) };
    return this.#view.driver;
  }

  async #endView(): Promise<void> {
    this.#cancelIdleEnd();
    const view = this.#view;
    this.#view = undefined;
    await view?.port.close();
  }
}

async function endingOf(error: unknown, log: PastLog): Promise<Ending> {
  if (error instanceof PastError) return { kind: 'problem', problem: error.problem };
  if (error instanceof Compacted) return { kind: 'problem', problem: await tooOld(log) };
  return { kind: 'error', error };
}

function unlessAborted(ended: Promise<Ending>, signal: AbortSignal): Promise<Ending | 'gone'> {
  if (signal.aborted) return Promise.resolve('gone');
  return new Promise((resolve) => {
    const leave = (): void => resolve('gone');
    signal.addEventListener('abort', leave, { once: true });
    // The signal of a websocket outlives many reads.
    void ended.then(resolve).finally(() => signal.removeEventListener('abort', leave));
  });
}

const PHASES: Readonly<Record<PastProgress['phase'], (progress: PastProgress) => string>> = {
  waiting: ({ total }) => `the read waits for others (${total} ahead of it)`,
  loading: () => 'a snapshot is being loaded',
  folding: ({ done, total }) => `${done} of ${total} entries are folded`,
};

function notReady(progress: PastProgress): Problem {
  return problem(
    'past-not-ready',
    `${PHASES[progress.phase](progress)}; the node goes on, so send the same request to it again, or allow a longer timeout`,
    { progress },
  );
}
