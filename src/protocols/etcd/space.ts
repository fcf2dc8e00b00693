/**
 * Watches the space in etcd. When etcd reaches its quota, it refuses the writes of all its users until an operator
 * steps in. New work is therefore refused earlier, as on a full disk, while commands that end work still pass.
 */
import { Loop } from '../../base/loop.ts';
import type { Clock, Milliseconds } from '../../base/time.ts';
import type { Traffic } from '../../log/format/traffic.ts';
import type { EtcdStatus, EtcdStore } from './etcd-store.ts';

const INTERVAL_MS: Milliseconds = 1_000;
/** The share of the quota from which new work is refused. */
export const FULL_SHARE = 0.7;

const REMEDIES = {
  none: undefined,
  full: 'etcd uses more than 70 % of ETCD_QUOTA; compact it, and run it with --auto-compaction-retention=5m',
  alarm:
    'etcd has raised the alarm NOSPACE; compact and defragment it, then run `etcdctl alarm disarm`',
} as const;
export type SpaceLevel = keyof typeof REMEDIES;

export interface SpaceOptions {
  readonly store: EtcdStore;
  readonly clock: Clock;
  readonly quotaBytes: number;
  /** Called when the level has changed, with the cause and its remedy unless there is room again. */
  readonly onSpace: (lack: string | undefined) => void;
  readonly onError: (error: unknown) => void;
}

export class Space {
  readonly loop: Loop;
  readonly #options: SpaceOptions;
  #status: EtcdStatus | undefined;
  #level: SpaceLevel = 'none';

  constructor(options: SpaceOptions) {
    this.#options = options;
    const run = (): Promise<void> => this.#measure();
    this.loop = new Loop({ name: 'etcd space', clock: options.clock, interval: INTERVAL_MS, run });
  }

  /** The last answer of etcd, or undefined if there was none. Some versions answer only their root user. */
  get status(): EtcdStatus | undefined {
    return this.#status;
  }

  get level(): SpaceLevel {
    return this.#level;
  }

  get lack(): string | undefined {
    return REMEDIES[this.#level];
  }

  admits(traffic: Traffic): boolean {
    return this.#level === 'none' || (this.#level === 'full' && traffic === 'control');
  }

  /** Records that etcd refused a write for lack of space. The next measurement replaces this. */
  noteAlarm(): void {
    this.#set('alarm');
  }

  async #measure(): Promise<void> {
    const { store, quotaBytes, onError } = this.#options;
    this.#status = await store.status().catch((error: unknown) => {
      onError(error);
      return this.#status;
    });
    this.#set(this.#status === undefined ? 'none' : levelOf(this.#status, quotaBytes));
  }

  #set(level: SpaceLevel): void {
    if (level === this.#level) return;
    this.#level = level;
    this.#options.onSpace(this.lack);
  }
}

function levelOf({ errors, inUseBytes }: EtcdStatus, quotaBytes: number): SpaceLevel {
  if (errors.some((error) => error.includes('NOSPACE'))) return 'alarm';
  return inUseBytes >= FULL_SHARE * quotaBytes ? 'full' : 'none';
}
