/** Runs `nvidia-smi` and parses its output. */
import { spawn } from 'node:child_process';
import type { Socket } from 'node:net';
import type { Clock, Milliseconds } from '../../base/time.ts';

/** Without persistence mode, the driver takes several seconds to wake eight GPUs. */
export const SMI_TIMEOUT_MS: Milliseconds = 15_000;
const TIMED_OUT = `it did not answer within ${SMI_TIMEOUT_MS / 1000} s`;
const OUTPUT_MAX = 256 * 1024;

const QUERY = [
  '--query-gpu=index,uuid,name,utilization.gpu,memory.used,memory.total',
  '--format=csv,noheader,nounits',
];

/** A physical GPU. A value that the driver reports as `[N/A]` or `[Not Supported]` is NaN. */
export interface Card {
  readonly index: number;
  readonly uuid: string;
  readonly model: string;
  readonly busyPercent: number;
  readonly usedMib: number;
  readonly totalMib: number;
}

/** A Multi-Instance GPU (MIG) device. */
export interface MigDevice {
  readonly cardUuid: string;
  readonly uuid: string;
  /** Such as `1g.10gb`. */
  readonly profile: string;
}

export interface Inventory {
  readonly cards: readonly Card[];
  readonly migDevices: readonly MigDevice[];
  /** Why there are no cards, if there are none. */
  readonly problem: string;
}

export class NvidiaSmi {
  readonly #env: NodeJS.ProcessEnv;
  readonly #clock: Clock;
  /** A process that hangs in the driver survives SIGKILL. No other is started until it has ended. */
  #running = 0;

  constructor(env: NodeJS.ProcessEnv, clock: Clock) {
    this.#env = env;
    this.#clock = clock;
  }

  /** Lists the devices. The exit code is ignored, because one broken GPU sets it while the others are still listed. */
  async inventory(): Promise<Inventory> {
    const outputs = Promise.all([this.#run(QUERY), this.#run(['-L'])]);
    let cancel: (() => void) | undefined;
    // The processes do not keep the event loop alive, so this timer must.
    const timedOut = new Promise<readonly [string, string]>((resolve) => {
      cancel = this.#clock.after(SMI_TIMEOUT_MS, () => resolve([TIMED_OUT, '']));
    });
    const [table, list] = await Promise.race([outputs, timedOut]).finally(cancel);
    const problem = table.trim().replace(/\n.*/s, '').slice(0, 200) || 'it printed nothing';
    return { cards: parseCards(table), migDevices: parseMigDevices(list), problem };
  }

  /** Returns the cards with their current usage. Does not resolve while the driver hangs. */
  async cards(): Promise<readonly Card[]> {
    return this.#running > 0 ? [] : parseCards(await this.#run(QUERY));
  }

  /** Returns the output, or the reason why there is none. A process that hangs does not keep the worker from exiting. */
  #run(words: readonly string[]): Promise<string> {
    return new Promise((resolve) => {
      const child = spawn('nvidia-smi', words, {
        env: this.#env,
        stdio: ['ignore', 'pipe', 'ignore'],
      });
      let output = '';
      this.#running++;
      const timer = setTimeout(() => child.kill('SIGKILL'), SMI_TIMEOUT_MS).unref();
      child.once('error', (error: NodeJS.ErrnoException) => {
        output = error.code === 'ENOENT' ? 'it is not in PATH' : error.message;
      });
      child.once('close', () => {
        this.#running--;
        clearTimeout(timer);
        resolve(child.killed ? TIMED_OUT : output);
      });
      child.unref();
      (child.stdout as Socket).unref().on('data', (data: Buffer) => {
        output = (output + data.toString()).slice(0, OUTPUT_MAX);
      });
    });
  }
}

const CARD = /^ *(\d+), *(GPU-[^\s,]+), *(.+),([^,\n]*),([^,\n]*),([^,\n]*)$/gm;

function parseCards(table: string): readonly Card[] {
  return [...table.matchAll(CARD)].map(([, index, uuid, model, busy, used, total]) => ({
    index: Number(index),
    uuid: String(uuid),
    model: String(model).trim(),
    busyPercent: Number.parseFloat(String(busy)),
    usedMib: Number.parseFloat(String(used)),
    totalMib: Number.parseFloat(String(total)),
  }));
}

const MIG_DEVICE = /^\s+MIG (\S+)\s+Device\s+\d+: \(UUID: (MIG-[^\s)]+)\)/gm;

/** `nvidia-smi -L` prints the MIG devices of a card on indented lines below it. */
function parseMigDevices(list: string): readonly MigDevice[] {
  return list.split(/^(?=GPU \d+:)/m).flatMap((section) => {
    const cardUuid = String(/\(UUID: (GPU-[^\s)]+)\)/.exec(section)?.[1]);
    return [...section.matchAll(MIG_DEVICE)].map(([, profile, uuid]) => ({
      cardUuid,
      uuid: String(uuid),
      profile: String(profile),
    }));
  });
}
