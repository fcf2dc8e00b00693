/**
 * Reserves GPUs for a worker, so that no other worker on the machine hands them out.
 *
 * ```
 *  write "choosing" ─▶ read the others ─┬─ another is choosing ─▶ withdraw, wait a random time, repeat
 *                                       └─ write the chosen devices ─▶ wait for the commands of dead workers to end
 * ```
 *
 * Every worker writes before it reads. Of two that choose at the same time, at least one therefore sees the other.
 */
import { sleep } from '../../base/sleep.ts';
import type { Clock, Milliseconds } from '../../base/time.ts';
import { type Device, type DeviceId, overlaps } from './gpu-devices.ts';
import { type GpuOffer, GpuError } from './gpu-offer.ts';
import type { GpuRecord, GpuRecords, StoredRecord } from './gpu-records.ts';
import { identify, isRunning, pidScope, type ProcessId } from '../processes/process-identity.ts';

/** How often a record is rewritten. This also restores it after a cleaner of temporary files has removed it. */
const REFRESH_MS: Milliseconds = 5_000;
/** The age at which the record of a worker in another container, whose processes are invisible, is abandoned. */
export const ABANDONED_MS: Milliseconds = 30_000;
const RETRY_MS: Milliseconds = 200;
export const WAIT_MAX_MS: Milliseconds = 10 * 60_000;

export interface ReservationOptions {
  readonly offer: Pick<GpuOffer, 'candidates' | 'choose' | 'count'>;
  readonly records: GpuRecords;
  readonly clock: Clock;
  readonly random: () => number;
  readonly tell: (line: string) => void;
}

/** `stopping`: the worker is dead, and its commands still run. `undecided`: ask again later. */
type Standing = 'working' | 'stopping' | 'undecided' | 'gone';

export class GpuReservation {
  readonly #options: ReservationOptions;
  readonly #scope = pidScope();
  readonly #worker = identify(process.pid);
  readonly #holders = new Set<ProcessId>();
  readonly #begunAt: number;
  #devices: readonly Device[] = [];
  #refreshing: NodeJS.Timeout | undefined;

  constructor(options: ReservationOptions) {
    this.#options = options;
    this.#begunAt = options.clock.now();
  }

  /**
   * Reserves free devices, and returns them when no command of an earlier worker uses them.
   * @throws GpuError if other workers have all devices, or the wait exceeds `WAIT_MAX_MS`.
   */
  async acquire(): Promise<readonly Device[]> {
    const { offer } = this.#options;
    if (offer.count === 0 || !this.#canRecord()) return offer.choose(offer.candidates);
    try {
      await this.#waitUntil(() => this.#tryToChoose(), 'another worker is still choosing its GPUs');
      this.#refreshing = setInterval(() => this.#refresh(), REFRESH_MS).unref();
      await this.#waitForLeftovers();
      return this.#devices;
    } catch (error) {
      this.release();
      throw error;
    }
  }

  /** Keeps the devices in use while the process lives, even if the worker dies. Returns a function that undoes it. */
  holdFor(pid: number): () => void {
    if (this.#refreshing === undefined) return () => undefined;
    const holder = identify(pid);
    this.#holders.add(holder);
    this.#refresh();
    return () => {
      this.#holders.delete(holder);
      this.#refresh();
    };
  }

  /** Gives the devices up. While a holder still runs the record stays, so that the next worker waits for it. */
  release(): void {
    clearInterval(this.#refreshing);
    this.#refreshing = undefined;
    if (![...this.#holders].some(isRunning)) this.#options.records.remove();
  }

  #canRecord(): boolean {
    const { records, tell } = this.#options;
    try {
      this.#write(null);
      records.readOthers();
      return true;
    } catch (error) {
      records.remove();
      tell(
        `cannot record GPUs in ${records.directory} (${(error as NodeJS.ErrnoException).code}), so another worker may hand out the same; set QUORATE_GPU_LOCK_DIR to a directory that all workers can write`,
      );
      return false;
    }
  }

  #tryToChoose(): boolean {
    const { offer, records } = this.#options;
    this.#write(null);
    const rivals = this.#rivalsFor(offer.candidates);
    if (rivals.undecided.length > 0) {
      records.remove();
      return false;
    }
    const isFree = (device: Device): boolean => !rivals.working.some((it) => has(it, [device]));
    this.#devices = offer.choose(offer.candidates.filter(isFree));
    this.#write(this.#devices);
    if (this.#devices.length < offer.count) this.#reportShortage(rivals.working);
    return true;
  }

  #reportShortage(rivals: readonly StoredRecord[]): void {
    const { offer, tell } = this.#options;
    const pids = rivals.map(({ worker }) => worker.pid).join(', ');
    const others = `other workers on this machine (PID ${pids})`;
    if (this.#devices.length === 0)
      throw new GpuError(
        'unavailable',
        `${others} have all GPUs that this one may use; stop them, or divide the GPUs with --gpu or CUDA_VISIBLE_DEVICES`,
      );
    tell(`${others} leave only ${this.#devices.length} of ${offer.count} GPUs free`);
  }

  async #waitForLeftovers(): Promise<void> {
    const findPids = (): readonly number[] =>
      this.#rivalsFor(this.#devices)
        .stopping.flatMap(({ holders }) => holders.filter(isRunning))
        .map(({ pid }) => pid);
    const pids = findPids();
    if (pids.length === 0) return;
    const obstacle = `commands of an earlier worker still use the GPUs (PID ${pids.join(', ')})`;
    this.#options.tell(`${obstacle}; waiting for them to end`);
    await this.#waitUntil(() => findPids().length === 0, obstacle);
  }

  async #waitUntil(isDone: () => boolean, obstacle: string): Promise<void> {
    const { clock, random, records } = this.#options;
    const deadline = clock.monotonic() + WAIT_MAX_MS;
    while (!isDone()) {
      if (clock.monotonic() >= deadline)
        throw new GpuError(
          'still-in-use',
          `${obstacle} after ${WAIT_MAX_MS / 60_000} minutes; end the processes that ${records.directory}/quorate-gpus-*.json names`,
        );
      await sleep(clock, RETRY_MS * (0.1 + random()));
    }
  }

  /** Returns the records that concern the devices, by standing. Removes those whose processes are gone. */
  #rivalsFor(devices: readonly Device[]): Record<Standing, readonly StoredRecord[]> {
    const { records } = this.#options;
    const rivals: Record<Standing, StoredRecord[]> = {
      working: [],
      stopping: [],
      undecided: [],
      gone: [],
    };
    for (const stored of records.readOthers()) {
      const [standing, record] = this.#assess(stored);
      if (standing === 'gone') records.remove(record.path);
      else if (has(record, devices)) rivals[standing].push(record);
    }
    return rivals;
  }

  #assess(record: StoredRecord): readonly [Standing, StoredRecord] {
    if (record.scope === this.#scope) return [standingByProcesses(record), record];
    // Each container numbers its GPUs from 0, so only its UUIDs have a meaning here.
    const devices = record.devices && record.devices.map(({ uuid }) => ({ uuid, index: -1 }));
    return [this.#standingByAge(record), { ...record, devices }];
  }

  /** A worker in another container is known to run only when it has written its record since this one began. */
  #standingByAge({ writtenAt, devices }: StoredRecord): Standing {
    if (this.#options.clock.now() - writtenAt > ABANDONED_MS) return 'gone';
    return devices !== null && writtenAt > this.#begunAt ? 'working' : 'undecided';
  }

  #refresh(): void {
    try {
      if (this.#refreshing !== undefined) this.#write(this.#devices);
    } catch {
      // The previous record stays valid, and the next refresh tries again.
    }
  }

  #write(devices: readonly DeviceId[] | null): void {
    this.#options.records.write({
      scope: this.#scope,
      worker: this.#worker,
      holders: [...this.#holders],
      devices: devices && devices.map(({ index, uuid }) => ({ index, uuid })),
    });
  }
}

function standingByProcesses({ worker, holders, devices }: GpuRecord): Standing {
  if (isRunning(worker)) return devices === null ? 'undecided' : 'working';
  return holders.some(isRunning) ? 'stopping' : 'gone';
}

/** Reports whether the record has one of the devices. A worker that is still choosing may take any. */
function has(record: GpuRecord, devices: readonly DeviceId[]): boolean {
  return record.devices?.some((own) => devices.some((device) => overlaps(own, device))) ?? true;
}
