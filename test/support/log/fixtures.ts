/** Fixtures for log tests: clocks, frames, temporary directories and open logs. */
import { randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { cp, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { encodeCommand } from '../../../src/log/format/command.ts';
import { stampFrame, splitFrames } from '../../../src/log/format/frame.ts';
import type { GroupId } from '../../../src/log/format/group.ts';
import { Log, type ReadOptions } from '../../../src/log/log.ts';
import type { LogOptions } from '../../../src/log/log-options.ts';
import type { Clock } from '../../../src/base/time.ts';

export const MAIN: GroupId = { id: 'main', incarnation: 0 };
export const JOB: GroupId = { id: 'job/42', incarnation: 17 };

const SYSTEM: Clock = {
  now: () => Date.now(),
  monotonic: () => performance.now(),
  after: (delay, task) => {
    const timer = setTimeout(task, delay);
    return () => clearTimeout(timer);
  },
};

/** Wraps a clock, by default the system clock, and counts its pending timers. */
export class CountingClock implements Clock {
  waiting = 0;
  /** The peak number of pending timers. */
  most = 0;
  readonly #below: Clock;

  constructor(below: Clock = SYSTEM) {
    this.#below = below;
  }

  now(): number {
    return this.#below.now();
  }

  monotonic(): number {
    return this.#below.monotonic();
  }

  after(delay: number, task: () => void): () => void {
    this.waiting += 1;
    this.most = Math.max(this.most, this.waiting);
    let over = false;
    const end = (): void => {
      if (!over) this.waiting -= 1;
      over = true;
    };
    const cancel = this.#below.after(delay, () => {
      end();
      task();
    });
    return () => {
      cancel();
      end();
    };
  }
}

/** Returns a stamped frame with `data` as its payload. */
export function frame(index: number, { term = 1, at = index, data = 'x' } = {}): Buffer {
  const unsealed = encodeCommand({ type: 'test', data: { data } });
  stampFrame(unsealed, { term, index, at });
  return unsealed;
}

export async function temporaryDirectory(): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'quorate-log-'));
  onTestFinished(() => rm(directory, { recursive: true, force: true }));
  return directory;
}

export function optionsFor(directory: string, changes: Partial<LogOptions> = {}): LogOptions {
  return {
    directory,
    nodeId: 'node-1',
    clusterId: 'cluster-1',
    drawId: randomUUID,
    clock: new CountingClock(),
    diskGauge: () => Promise.resolve(0.1),
    onPoison: () => undefined,
    ...changes,
  };
}

/** Copies a running node's log and snapshots, as a kill would leave them. Skips other files, which may be changing. */
export async function killedCopy(live: string, copy: string): Promise<void> {
  for (const part of ['log', 'snapshots'].filter((name) => existsSync(join(live, name))))
    await cp(join(live, part), join(copy, part), { recursive: true });
}

/** Opens a log, and closes it when the test finishes. */
export async function openedLog(
  directory: string,
  changes: Partial<LogOptions> = {},
): Promise<Log> {
  const log = await Log.open(optionsFor(directory, changes));
  onTestFinished(() => log.close());
  return log;
}

/** Appends the frames `from` to `to`, all at once. */
export async function appendRange(
  log: Log,
  group: GroupId,
  from: number,
  to: number,
): Promise<void> {
  const appended: Promise<void>[] = [];
  for (let index = from; index <= to; index++)
    appended.push(log.append(group, frame(index), 'data'));
  await Promise.all(appended);
}

/** Reads the log from index `from`, and returns the individual frames. */
export async function framesOf(
  log: Log,
  group: GroupId,
  from: number,
  options: ReadOptions = {},
): Promise<Buffer[]> {
  const frames: Buffer[] = [];
  for await (const chunk of log.read(group, from, options))
    frames.push(...splitFrames(chunk.frames));
  return frames;
}
