/**
 * An in-memory `EtcdStore` with the limits and pitfalls of real etcd: deleting frees no space before a compaction, an
 * applied transaction may still fail with NOSPACE, and a restore revives leases.
 */
import { setImmediate as turn } from 'node:timers/promises';
import { realClock } from '../../src/base/real-clock.ts';
import type { Clock } from '../../src/base/time.ts';
import {
  type Condition,
  EtcdError,
  type EtcdStatus,
  type EtcdStore,
  type KeyChange,
  type KeyRange,
  type KeyValue,
  type Lease,
  type LeaseId,
  type Operation,
  type RangeRequest,
  type Transaction,
  type TransactionResult,
  type Watcher,
} from '../../src/protocols/etcd/etcd-store.ts';

const REQUEST_BYTES_MAX = 1.5 * 1024 * 1024;
const OPERATIONS_MAX = 128;
const TTL_SECONDS_MIN = 2;
const ENDPOINT = 'memory:2379';

/** The transport between a client and etcd. */
export interface Way {
  /** Runs a call on the server, and returns its result. */
  call<Result>(run: () => Result): Promise<Result>;
  /** Delivers watch notifications in order. */
  notify(task: () => void): void;
}

export const DIRECT: Way = {
  call: async (run) => {
    await turn();
    return run();
  },
  notify: (task) => void setImmediate(task),
};

interface Stored {
  readonly value: Buffer;
  readonly lease: LeaseId | undefined;
}

interface Granted {
  readonly ttlSeconds: number;
  readonly until: number;
}

export interface EtcdCopy {
  readonly keys: ReadonlyMap<string, Stored>;
  readonly leases: ReadonlyMap<LeaseId, Granted>;
}

interface Watch {
  readonly range: KeyRange;
  readonly changed: (changes: readonly KeyChange[]) => void;
  readonly ended: (error: EtcdError) => void;
}

export function unavailable(what: string): EtcdError {
  return new EtcdError('unavailable', `${ENDPOINT} ${what}`);
}

export class MemoryEtcd {
  /** The size above which the alarm NOSPACE is raised. */
  quotaBytes = Number.POSITIVE_INFINITY;
  /** The bytes that other users of this etcd have stored. */
  foreignBytes = 0;
  /** The number of transactions that were applied. */
  transactions = 0;
  readonly #clock: Pick<Clock, 'monotonic'>;
  readonly #watches = new Set<Watch>();
  #keys = new Map<string, Stored>();
  #leases = new Map<LeaseId, Granted>();
  #nextLease = 1;
  #usedBytes = 0;
  #hasAlarm = false;

  constructor(clock: Pick<Clock, 'monotonic'> = realClock) {
    this.#clock = clock;
  }

  connect(way: Way = DIRECT): EtcdStore {
    return new Client(this, way);
  }

  range({ limit, ...range }: RangeRequest): readonly KeyValue[] {
    const keys = this.#keysIn(range).slice(0, limit);
    return keys.map((key) => ({ key, value: Buffer.from(this.#keys.get(key)!.value) }));
  }

  txn({ conditions, success, failure }: Transaction): TransactionResult {
    this.#assertAllowed([...success, ...failure], Math.max(success.length, failure.length));
    const succeeded = conditions.every((condition) => this.#holds(condition));
    const operations = succeeded ? success : failure;
    if (operations.some((operation) => this.#lacksLease(operation)))
      throw new EtcdError('no_lease', 'requested lease not found');
    const changes: KeyChange[] = [];
    const results = operations.map((operation) => this.#apply(operation, changes));
    this.transactions += 1;
    this.#publish(changes);
    this.#raiseIfFull(changes);
    return { succeeded, results };
  }

  grantLease(wanted: number): Lease {
    if (this.#hasAlarm) throw noSpace();
    const [id, ttlSeconds] = [String(this.#nextLease++), Math.max(wanted, TTL_SECONDS_MIN)];
    this.#leases.set(id, this.#granted(ttlSeconds));
    return { id, ttlSeconds };
  }

  keepAlive(id: LeaseId): boolean {
    const lease = this.#leases.get(id);
    if (lease !== undefined) this.#leases.set(id, this.#granted(lease.ttlSeconds));
    return lease !== undefined;
  }

  revokeLease(id: LeaseId): void {
    const keys = [...this.#keys].filter(([, { lease }]) => lease === id).map(([key]) => key);
    this.#leases.delete(id);
    for (const key of keys) this.#keys.delete(key);
    this.#publish(keys.map((key) => ({ key, value: undefined })));
  }

  /** Ends the leases that are due. Runs before every call, so that no timer is needed while clients live. */
  expireLeases(): void {
    for (const [id, { until }] of this.#leases)
      if (until <= this.#clock.monotonic()) this.revokeLease(id);
  }

  /** Gives every lease its full length again, as a new leader of etcd does. */
  renewLeases(): void {
    for (const id of this.#leases.keys()) this.keepAlive(id);
  }

  status(): EtcdStatus {
    const bytes = this.#usedBytes + this.foreignBytes;
    const errors = this.#hasAlarm ? ['memberID:1 alarm:NOSPACE '] : [];
    return { endpoint: ENDPOINT, version: '3.4.23', sizeBytes: bytes, inUseBytes: bytes, errors };
  }

  watch(watch: Watch): () => void {
    this.#watches.add(watch);
    return () => this.#watches.delete(watch);
  }

  endWatches(): void {
    const watches = [...this.#watches];
    this.#watches.clear();
    for (const { ended } of watches) ended(unavailable('has ended the watch'));
  }

  /** Drops the old revisions. */
  compact(): void {
    this.#usedBytes = [...this.#keys].reduce(
      (sum, [key, { value }]) => sum + key.length + value.length,
      0,
    );
  }

  disarm(): void {
    this.#hasAlarm = false;
  }

  copy(): EtcdCopy {
    return { keys: new Map(this.#keys), leases: new Map(this.#leases) };
  }

  /** Goes back to a copy, or without one to an empty etcd. */
  restore(copy: EtcdCopy = { keys: new Map(), leases: new Map() }): void {
    this.#keys = new Map(copy.keys);
    this.#leases = new Map(copy.leases);
    this.renewLeases();
    this.compact();
    this.endWatches();
  }

  #granted(ttlSeconds: number): Granted {
    return { ttlSeconds, until: this.#clock.monotonic() + ttlSeconds * 1000 };
  }

  #assertAllowed(operations: readonly Operation[], count: number): void {
    const puts = operations.filter((operation) => operation.kind === 'put');
    const bytes = puts.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
    if (bytes > REQUEST_BYTES_MAX || count > OPERATIONS_MAX)
      throw new EtcdError('too_large', 'request is too large');
    this.#assertSpace(puts.length);
  }

  #assertSpace(puts: number): void {
    if (this.#hasAlarm && puts > 0) throw noSpace();
  }

  #raiseIfFull(changes: readonly KeyChange[]): void {
    const hasPut = changes.some(({ value }) => value !== undefined);
    if (!hasPut || this.status().sizeBytes <= this.quotaBytes) return;
    this.#hasAlarm = true;
    throw noSpace();
  }

  #lacksLease(operation: Operation): boolean {
    return (
      operation.kind === 'put' &&
      operation.lease !== undefined &&
      !this.#leases.has(operation.lease)
    );
  }

  #holds(condition: Condition): boolean {
    const stored = this.#keys.get(condition.key);
    return condition.kind === 'absent'
      ? stored === undefined
      : stored?.value.equals(condition.value) === true;
  }

  #apply(operation: Operation, changes: KeyChange[]): readonly KeyValue[] {
    if (operation.kind === 'get') return this.range(operation);
    if (operation.kind === 'put') {
      const { key, value, lease } = operation;
      this.#keys.set(key, { value: Buffer.from(value), lease });
      this.#usedBytes += key.length + value.length;
      changes.push({ key, value });
      return [];
    }
    for (const key of this.#keysIn(operation)) {
      this.#keys.delete(key);
      changes.push({ key, value: undefined });
    }
    return [];
  }

  #keysIn(range: KeyRange): readonly string[] {
    if (range.end === undefined) return this.#keys.has(range.key) ? [range.key] : [];
    return [...this.#keys.keys()].filter((key) => covers(range, key)).sort(byBytes);
  }

  #publish(changes: readonly KeyChange[]): void {
    for (const { range, changed } of this.#watches) {
      const seen = changes.filter(({ key }) => covers(range, key));
      if (seen.length > 0)
        changed(seen.map(({ key, value }) => ({ key, value: value && Buffer.from(value) })));
    }
  }
}

function noSpace(): EtcdError {
  return new EtcdError('no_space', 'mvcc: database space exceeded');
}

function byBytes(one: string, other: string): number {
  return Buffer.compare(Buffer.from(one), Buffer.from(other));
}

function covers({ key: from, end }: KeyRange, key: string): boolean {
  return end === undefined ? key === from : byBytes(key, from) >= 0 && byBytes(key, end) < 0;
}

class Client implements EtcdStore {
  readonly #etcd: MemoryEtcd;
  readonly #way: Way;
  readonly #cancels = new Set<() => void>();
  #isClosed = false;

  constructor(etcd: MemoryEtcd, way: Way) {
    this.#etcd = etcd;
    this.#way = way;
  }

  range(request: RangeRequest): Promise<readonly KeyValue[]> {
    return this.#call(() => this.#etcd.range(request));
  }

  txn(transaction: Transaction): Promise<TransactionResult> {
    return this.#call(() => this.#etcd.txn(transaction));
  }

  grantLease(ttlSeconds: number): Promise<Lease> {
    return this.#call(() => this.#etcd.grantLease(ttlSeconds));
  }

  keepAlive(lease: LeaseId): Promise<boolean> {
    return this.#call(() => this.#etcd.keepAlive(lease));
  }

  revokeLease(lease: LeaseId): Promise<void> {
    return this.#call(() => this.#etcd.revokeLease(lease));
  }

  status(): Promise<EtcdStatus> {
    return this.#call(() => this.#etcd.status());
  }

  watch(range: KeyRange, watcher: Watcher): () => void {
    let leave = (): void => undefined;
    const cancel = (): void => {
      this.#cancels.delete(cancel);
      leave();
    };
    const tell = (task: () => void): void =>
      this.#way.notify(() => {
        if (this.#cancels.has(cancel)) task();
      });
    const ended = (error: EtcdError): void =>
      tell(() => {
        cancel();
        watcher.ended(error);
      });
    this.#cancels.add(cancel);
    this.#call(() => {
      if (!this.#cancels.has(cancel)) return;
      leave = this.#etcd.watch({
        range,
        changed: (changes) => tell(() => watcher.changed(changes)),
        ended,
      });
      tell(() => watcher.started());
    }).catch(ended);
    return cancel;
  }

  close(): void {
    this.#isClosed = true;
    for (const cancel of this.#cancels) cancel();
  }

  #call<Result>(run: () => Result): Promise<Result> {
    return this.#way.call(() => {
      if (this.#isClosed) throw unavailable('is not connected any more');
      this.#etcd.expireLeases();
      return run();
    });
  }
}
