/** Implements `quorate lock`: takes the lock, runs the command, and releases the lock. */
import { closeSync, constants, openSync } from 'node:fs';
import { realClock } from '../../base/real-clock.ts';
import type { Milliseconds } from '../../base/time.ts';
import { type Service, withService } from '../terminal/connection.ts';
import type { ConnectionFlags } from '../terminal/declare.ts';
import { CommandError, EXIT, type Exit } from '../terminal/exit.ts';
import type { Invocation } from '../terminal/screen.ts';
import { escapeControls } from '../../base/terminal-text.ts';
import { Marker } from '../../worker/processes/process-mark.ts';
import { closeHungUpAtExit, runsLikeNohup } from '../../worker/processes/signals.ts';
import { describeLoss, isLockLost, type LeaseTiming, LockLease } from './lock-lease.ts';
import { type Ending, LockedCommand } from './locked-command.ts';
import { generateOwner, type TakenLock, takeLock } from './take-lock.ts';

export interface LockFlags extends ConnectionFlags {
  /** In seconds, like the other durations. False with `--no-wait`. */
  readonly wait?: number | false;
  readonly ttl: number;
  readonly grace?: number;
  readonly lockDelay?: number;
  readonly owner?: string;
  readonly busyExitCode: number;
  readonly keepBackground?: boolean;
  readonly quiet?: boolean;
}

interface LockJob extends LockFlags {
  readonly name: string;
  readonly words: readonly string[];
}

/** EX_UNAVAILABLE of sysexits.h. */
const EXIT_LOST = 69;
const GRACE_MS_DEFAULT_MAX: Milliseconds = 10_000;
const FORWARDED = ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT', 'SIGUSR1', 'SIGUSR2'] as const;

export async function runLocked(invocation: Invocation, job: LockJob): Promise<Exit> {
  const timing = timingOf(job);
  closeHungUpAtExit();
  const code = await withService(invocation, job, (service) =>
    new LockedRun({ service, job, timing, env: invocation.env }).run(),
  );
  // The exit code of the command is passed on, whatever it is.
  return code as Exit;
}

function timingOf({ ttl, grace }: LockFlags): LeaseTiming {
  const ttlMs = ttl * 1000;
  if (grace === undefined) return { ttlMs, graceMs: Math.min(ttlMs / 5, GRACE_MS_DEFAULT_MAX) };
  if (grace * 3 <= ttl) return { ttlMs, graceMs: grace * 1000 };
  throw new CommandError(
    EXIT.usage,
    `the command must be gone before the lease ends, so --grace can be at most a third of --ttl; use --ttl ${Math.ceil(grace * 3)}s or more`,
  );
}

/** Only a process that still has a controlling terminal can be hung up. That tells `nohup` from cron. */
function isUnderNohup(): boolean {
  try {
    closeSync(openSync('/dev/tty', constants.O_RDONLY | constants.O_NONBLOCK));
    return runsLikeNohup();
  } catch {
    return false;
  }
}

interface RunParts {
  readonly service: Service;
  readonly job: LockJob;
  readonly timing: LeaseTiming;
  readonly env: NodeJS.ProcessEnv;
}

class LockedRun {
  readonly #parts: RunParts;
  readonly #isUnderNohup = isUnderNohup();
  #wasInterrupted = false;

  constructor(parts: RunParts) {
    this.#parts = parts;
  }

  /** Returns the exit code. While it waits, a signal ends the process, and the closed connection gives up its place. */
  async run(): Promise<number> {
    if (this.#isUnderNohup) process.on('SIGHUP', () => undefined);
    const [taken, marker] = await Promise.all([this.#take(), Marker.probe()]);
    return taken === undefined ? this.#parts.job.busyExitCode : this.#hold(taken, marker);
  }

  #take(): Promise<TakenLock | undefined> {
    const { service, job, timing } = this.#parts;
    const { name, owner, quiet, wait = Number.POSITIVE_INFINITY, lockDelay = 0 } = job;
    return takeLock(service, {
      ...timing,
      name,
      owner: generateOwner(owner),
      lockDelaySeconds: lockDelay,
      waitMs: Number(wait) * 1000,
      clock: realClock,
      tell: (line) => (quiet ? undefined : this.#tell(line)),
    });
  }

  async #hold({ held, sentAt }: TakenLock, marker: Marker): Promise<number> {
    const { service, job, timing, env } = this.#parts;
    const { name } = job;
    const { locks } = service.client;
    const lease = new LockLease({ ...timing, locks, clock: realClock, name, held }, sentAt);
    const command = new LockedCommand({
      // Node resets the ignored SIGHUP that the command would inherit from `nohup`.
      words: this.#isUnderNohup ? ['nohup', ...job.words] : job.words,
      env: {
        ...env,
        QUORATE_LOCK_NAME: name,
        QUORATE_LOCK_OWNER: held.owner,
        QUORATE_LOCK_TOKEN: String(held.token),
      },
      lease,
      marker,
      clock: realClock,
      graceMs: timing.graceMs,
      keepsBackground: job.keepBackground === true,
      tell: (line) => this.#tell(line),
    });
    lease.lost.addEventListener('abort', () =>
      this.#tell(`lost ${name}: ${String(lease.lost.reason)}; stopping the command`),
    );
    const ending = await this.#supervise(command).catch(async (error: unknown) => {
      await this.#release(held, lease);
      throw error;
    });
    if (ending.kind === 'lost' || !(await this.#release(held, lease))) return EXIT_LOST;
    return this.#exitCodeOf(ending);
  }

  /** Runs the command and passes signals on. The listeners stay, so that no signal prevents the release. */
  #supervise(command: LockedCommand): Promise<Ending> {
    const forward = (signal: NodeJS.Signals): void => {
      this.#wasInterrupted ||= signal === 'SIGINT';
      void command.forward(signal);
    };
    for (const signal of FORWARDED) process.on(signal, forward);
    return command.run();
  }

  /** Returns false if the lock turns out to have been lost while the command ran. */
  async #release(held: TakenLock['held'], lease: LockLease): Promise<boolean> {
    const { service, job } = this.#parts;
    try {
      await service.client.locks.release(job.name, held);
      return true;
    } catch (error) {
      // A lease that ends during an outage after the command has exited is no loss.
      const isLost = isLockLost(error) && realClock.monotonic() < lease.deadlines.killAt;
      this.#tell(
        isLost
          ? `lost ${job.name} while the command ran: ${describeLoss(error)}`
          : `${job.name} was not released, and is free when its lease ends: ${(error as Error).message}`,
      );
      return !isLost;
    }
  }

  /** A shell leaves its loop on Ctrl-C only if the foreground process has died of SIGINT. */
  #exitCodeOf({ code, signal }: Extract<Ending, { kind: 'exited' }>): number {
    if (this.#wasInterrupted && signal === 'SIGINT')
      process.once('exit', () => process.removeAllListeners(signal).kill(process.pid, signal));
    return code;
  }

  #tell(line: string): void {
    this.#parts.service.screen.printStderr(`quorate: ${escapeControls(line)}`);
  }
}
