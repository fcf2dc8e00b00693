/** Acquires the lock of `quorate lock` under an owner that no other run has. */
import { randomBytes } from 'node:crypto';
import { hostname } from 'node:os';
import { formatDuration } from '../../base/format.ts';
import type { Clock, Milliseconds } from '../../base/time.ts';
import type { HeldLock, QuorateError } from '../../client/client.ts';
import { isLockBusy } from '../../client/calls/lock-calls.ts';
import type { Service } from '../terminal/connection.ts';
import { isLockLost, type LeaseTiming, renewalInterval } from './lock-lease.ts';

/** An owner has up to 128 characters, of which the unique part takes up to 21. */
const LABEL_LENGTH_MAX = 100;

export interface LockWish extends LeaseTiming {
  readonly name: string;
  readonly owner: string;
  readonly lockDelaySeconds: number;
  readonly waitMs: Milliseconds;
  readonly clock: Clock;
  readonly tell: (line: string) => void;
}

export interface TakenLock {
  readonly held: HeldLock;
  /** When the request was sent that last started the lease, on the monotonic clock. */
  readonly sentAt: Milliseconds;
}

/**
 * An owner may acquire its own lock again, so two runs must never share one. Containers repeat both host names and pids,
 * hence the random part.
 */
export function generateOwner(label = hostname()): string {
  const start = label.replaceAll(/[^\w.:-]/g, '-').slice(0, LABEL_LENGTH_MAX);
  return `${start}:${process.pid}:${randomBytes(6).toString('hex')}`;
}

/** Returns undefined if the lock did not become free in time. */
export async function takeLock(service: Service, wish: LockWish): Promise<TakenLock | undefined> {
  const { clock, waitMs } = wish;
  const until = clock.monotonic() + waitMs;
  let result = await attempt(service, wish, 0);
  announceWait(result, wish);
  while (isRefusal(result) && clock.monotonic() < until)
    result = await attempt(service, wish, Math.max(0, until - clock.monotonic()));
  return conclude(result, wish);
}

function isRefusal(result: TakenLock | QuorateError): result is QuorateError {
  return result instanceof Error;
}

function announceWait(result: TakenLock | QuorateError, { name, waitMs, tell }: LockWish): void {
  if (isRefusal(result) && waitMs > 0) tell(`waiting for ${name}: ${describeObstacle(result)}`);
}

function conclude(result: TakenLock | QuorateError, wish: LockWish): TakenLock | undefined {
  if (!isRefusal(result)) return result;
  const { name, waitMs, tell } = wish;
  const after = waitMs > 0 ? ` after ${formatDuration(waitMs)}` : '';
  tell(`${name} is not free${after}: ${describeObstacle(result)}; the command was not run`);
  return undefined;
}

/** Returns the error if the lock is not free, or was lost before this process learned that it had it. */
async function attempt(
  { client, call }: Service,
  wish: LockWish,
  waitMs: Milliseconds,
): Promise<TakenLock | QuorateError> {
  const { name, owner, clock, ttlMs, lockDelaySeconds: lock_delay_seconds } = wish;
  const acquisition = {
    owner,
    ttl_seconds: ttlMs / 1000,
    lock_delay_seconds,
    wait_seconds: waitMs / 1000,
  };
  try {
    const askedAt = clock.monotonic();
    const held = await client.locks.acquire(name, acquisition, call);
    const sentAt = clock.monotonic();
    if (sentAt - askedAt < renewalInterval(wish)) return { held, sentAt: askedAt };
    // The lease began at an unknown moment of the wait.
    await client.locks.renew(name, held, call);
    return { held, sentAt };
  } catch (error) {
    return keepRefusal(error);
  }
}

function keepRefusal(error: unknown): QuorateError {
  if (isLockBusy(error) || isLockLost(error)) return error;
  throw error;
}

function describeObstacle({ problem: { holder, token }, detail }: QuorateError): string {
  if (typeof holder !== 'string') return detail.replace(/ \(.*|;.*/, '');
  return token === null ? `${holder} is next in line` : `${holder} holds it`;
}
