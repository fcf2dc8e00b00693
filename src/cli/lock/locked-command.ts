/**
 * Runs a command for as long as a lease holds, and returns when its processes are gone.
 *
 * ```
 *  start ─┬─▶ the command exits ──────▶ its background processes are stopped ─▶ its exit code
 *         ├─▶ the lease is lost ──────▶ SIGTERM ─▶ grace ─▶ SIGKILL, to all its processes
 *         └─▶ this process dies or is frozen ─▶ the guard does the same
 * ```
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { constants } from 'node:os';
import type { Clock, Milliseconds } from '../../base/time.ts';
import { CommandError, EXIT } from '../terminal/exit.ts';
import type { ProcessFamily } from '../../worker/processes/process-family.ts';
import { MARK_VARIABLE, type Marker } from '../../worker/processes/process-mark.ts';
import { openProcessTable, readOwnStart } from '../../worker/processes/process-table.ts';
import { findCommandFamily } from './command-family.ts';
import { GroupWitness } from './group-witness.ts';
import { Guard } from './guard.ts';
import type { LockLease } from './lock-lease.ts';

export interface LockedSetup {
  readonly words: readonly string[];
  readonly env: NodeJS.ProcessEnv;
  readonly lease: LockLease;
  readonly marker: Marker;
  readonly clock: Clock;
  readonly graceMs: Milliseconds;
  readonly keepsBackground: boolean;
  readonly tell: (line: string) => void;
}

export type Ending =
  | { readonly kind: 'lost' }
  | { readonly kind: 'exited'; readonly code: number; readonly signal?: NodeJS.Signals };

const LOST: Ending = { kind: 'lost' };
/** How long a background process, such as a `tee` behind the command, has to end by itself. */
const LINGER_MS: Milliseconds = 1_000;
/** The guard lets this share of the grace pass, so that the command does not get SIGTERM from both processes. */
const GUARD_DELAY_SHARE = 0.25;

export class LockedCommand {
  readonly #setup: LockedSetup;
  readonly #since = readOwnStart();
  readonly #list = openProcessTable(this.#since);
  readonly #mark: string;
  readonly #guard: Guard;
  readonly #witness: GroupWitness;
  readonly #family: ProcessFamily;
  /** Set while the command runs. */
  #child: ChildProcess | undefined;
  #earlySignal: NodeJS.Signals | undefined;

  constructor(setup: LockedSetup) {
    const { clock, graceMs, lease, marker } = setup;
    this.#setup = setup;
    this.#mark = marker.next();
    const onExpired = (): void => lease.expire();
    this.#guard = new Guard({ clock, graceMs, onExpired, mark: this.#mark, since: this.#since });
    this.#witness = new GroupWitness(clock);
    this.#family = findCommandFamily(this.#list, this.#mark, () => this.#child?.pid);
  }

  /** @throws CommandError if the guard does not start. The command has not run then. */
  async run(): Promise<Ending> {
    const { lease } = this.#setup;
    void lease.keep(() => this.#instructGuard());
    try {
      await this.#startGuard();
      const ending = await this.#runUnlessPrevented();
      this.#guard.dismiss();
      return ending;
    } finally {
      lease.end();
      this.#witness.close();
    }
  }

  /** Passes a signal on, unless the command has received it too. A signal before the start prevents the start. */
  async forward(signal: NodeJS.Signals): Promise<void> {
    const child = this.#child;
    if (child === undefined) return void (this.#earlySignal ??= signal);
    if (!(await this.#hasReceived(child, signal))) child.kill(signal);
  }

  async #hasReceived(child: ChildProcess, signal: NodeJS.Signals): Promise<boolean> {
    if (!(await this.#witness.hasSeen(signal))) return false;
    // The command may have left the process group.
    const all = await this.#list().catch(() => []);
    const both = all.filter(({ pid }) => pid === child.pid || pid === process.pid);
    return new Set(both.map(({ group }) => group)).size <= 1;
  }

  async #startGuard(): Promise<void> {
    this.#instructGuard();
    if (await this.#guard.start()) return;
    this.#guard.dismiss();
    throw new CommandError(
      EXIT.internal,
      'the process that guards the command did not start, so the command was not run; check the limits on memory and processes',
    );
  }

  #instructGuard(): void {
    const { lease, graceMs } = this.#setup;
    const { stopAt, killAt } = lease.deadlines;
    const guardAt = lease.lost.aborted ? killAt : stopAt + graceMs * GUARD_DELAY_SHARE;
    this.#guard.instruct({ stopAt: guardAt, killAt, pid: this.#child?.pid });
  }

  async #runUnlessPrevented(): Promise<Ending> {
    const { lease } = this.#setup;
    if (this.#earlySignal !== undefined) return endedBy(this.#earlySignal);
    if (!lease.check()) return LOST;
    const lost = new Promise<Ending>((resolve) =>
      lease.lost.addEventListener('abort', () => resolve(LOST)),
    );
    const ending = await Promise.race([this.#start(), lost]);
    // After a pause of this process, it is unknown whether the command ended in time.
    return lease.check() ? this.#removeLeftovers(ending) : this.#stopAfterLoss();
  }

  #start(): Promise<Ending> {
    const { marker, words, env, tell } = this.#setup;
    const [program = '', ...rest] = marker.wrap(this.#mark, words);
    const child = spawn(program, rest, {
      env: { ...env, [MARK_VARIABLE]: this.#mark },
      stdio: 'inherit',
    });
    this.#child = child;
    this.#instructGuard();
    return new Promise<Ending>((resolve) => {
      child.on('error', ({ code, message }: NodeJS.ErrnoException) => {
        // A running command reports an error if it cannot be signalled.
        if (child.pid !== undefined) return tell(`a signal was not passed on: ${message}`);
        tell(`the command does not start: ${message}`);
        // The exit codes of a shell.
        resolve({ kind: 'exited', code: code === 'ENOENT' ? 127 : 126 });
      });
      child.once('exit', (code, signal) =>
        resolve(signal === null ? { kind: 'exited', code: Number(code) } : endedBy(signal)),
      );
    }).finally(() => {
      this.#child = undefined;
      this.#instructGuard();
    });
  }

  async #stopAfterLoss(): Promise<Ending> {
    const { lease, clock, graceMs } = this.#setup;
    this.#instructGuard();
    await this.#stop(Math.min(graceMs, lease.deadlines.killAt - clock.monotonic()));
    // The command is not found if processes cannot be listed.
    this.#child?.kill('SIGKILL');
    return LOST;
  }

  async #removeLeftovers(ending: Ending): Promise<Ending> {
    const { clock, graceMs, keepsBackground, tell } = this.#setup;
    if (keepsBackground) return ending;
    const until = clock.monotonic() + LINGER_MS;
    const left = await this.#family.waitWhile(() => clock.monotonic() < until);
    if (left.length === 0) return ending;
    const pids = left.map(({ pid }) => pid).join(', ');
    tell(`stopping what the command left running (pid ${pids}); --keep-background leaves it`);
    await this.#stop(graceMs);
    return ending;
  }

  #stop(graceMs: Milliseconds): Promise<void> {
    return this.#family.stop(graceMs, (pids) =>
      this.#setup.tell(`SIGKILL has not ended process ${pids.join(', ')}; waiting for it`),
    );
  }
}

function endedBy(signal: NodeJS.Signals): Ending {
  return { kind: 'exited', code: 128 + constants.signals[signal], signal };
}
