/**
 * The `EtcdStore` of a real etcd. All calls go to one member, until that member fails a call; then they go to the next.
 * A call is tried on the next member only if it was never sent.
 */
import type { Clock, Milliseconds } from '../../base/time.ts';
import type {
  Condition,
  EtcdError,
  EtcdStatus,
  EtcdStore,
  KeyRange,
  KeyValue,
  Lease,
  LeaseId,
  Operation,
  RangeRequest,
  Transaction,
  TransactionResult,
  Watcher,
} from '../../protocols/etcd/etcd-store.ts';
import { CallError, isRefusal } from './call-error.ts';
import type { Member } from './member.ts';
import { type Method, RPC, TARGET } from './rpc.ts';
import { Watch } from './watch.ts';

/** Longer than an election in etcd usually takes. */
export const CALL_MS: Milliseconds = 2_000;
/** Short enough to try another member before a lease of 3 s ends. */
const KEEP_ALIVE_MS: Milliseconds = 1_000;
const SCAN_MS_MAX: Milliseconds = 32_000;
/** A write gets one more second for each MiB. */
const BYTES_PER_MS = 1024;

export class GrpcStore implements EtcdStore {
  /** The member in use comes first. */
  #members: readonly [Member, ...Member[]];
  readonly #clock: Clock;
  readonly #watches = new Set<Watch>();
  /** The deadline for reading several keys. Their size is unknown, so it adapts to a slow network. */
  #scanMs = CALL_MS;

  constructor(members: readonly [Member, ...Member[]], clock: Clock) {
    this.#members = members;
    this.#clock = clock;
  }

  async range(request: RangeRequest): Promise<readonly KeyValue[]> {
    if (request.end === undefined) return (await this.#call(RPC.range, request)).kvs;
    const began = this.#clock.monotonic();
    try {
      return (await this.#call(RPC.range, request, this.#scanMs)).kvs;
    } finally {
      const taken = this.#clock.monotonic() - began;
      this.#scanMs = Math.min(SCAN_MS_MAX, Math.max(CALL_MS, Math.ceil(2 * taken)));
    }
  }

  async txn({ conditions, success, failure }: Transaction): Promise<TransactionResult> {
    const request = {
      conditions: conditions.map(compareOf),
      success: success.map(requestOf),
      failure: failure.map(requestOf),
    };
    const within = CALL_MS + Math.floor(bytesPutBy([...success, ...failure]) / BYTES_PER_MS);
    const { succeeded, responses } = await this.#call(RPC.txn, request, within);
    return { succeeded, results: responses.map(({ get }) => get?.kvs ?? []) };
  }

  async grantLease(ttlSeconds: number): Promise<Lease> {
    const { id, ttl } = await this.#call(RPC.grant, { ttl: ttlSeconds });
    return { id, ttlSeconds: Number(ttl) };
  }

  async keepAlive(id: LeaseId): Promise<boolean> {
    return Number((await this.#call(RPC.keepAlive, { id }, KEEP_ALIVE_MS)).ttl) > 0;
  }

  async revokeLease(id: LeaseId): Promise<void> {
    try {
      await this.#call(RPC.revoke, { id });
    } catch (error) {
      if (!isRefusal(error, 'lease not found')) throw error;
    }
  }

  watch(range: KeyRange, watcher: Watcher): () => void {
    const relay: Watcher = {
      started: () => watcher.started(),
      changed: (changes) => watcher.changed(changes),
      ended: (error) => {
        this.#watches.delete(watch);
        this.#noteFailure(watch.member, error);
        watcher.ended(error);
      },
    };
    const watch = new Watch(this.#members[0], range, relay, this.#clock);
    this.#watches.add(watch);
    return () => {
      this.#watches.delete(watch);
      watch.cancel();
    };
  }

  status(): Promise<EtcdStatus> {
    return this.#use(statusOf, this.#members.length - 1);
  }

  close(): void {
    for (const watch of this.#watches) watch.cancel();
    this.#watches.clear();
    for (const member of this.#members) member.close();
  }

  #call<Response>(method: Method<Response>, request: object, within = CALL_MS): Promise<Response> {
    return this.#use((member) => member.call(method, request, within), this.#members.length - 1);
  }

  async #use<Result>(call: (member: Member) => Promise<Result>, untried: number): Promise<Result> {
    const [member] = this.#members;
    try {
      return await call(member);
    } catch (error) {
      this.#noteFailure(member, error as EtcdError);
      if (untried > 0 && isUnsent(error)) return this.#use(call, untried - 1);
      throw error;
    }
  }

  #noteFailure(member: Member, error: EtcdError): void {
    if (member !== this.#members[0]) return;
    if (error.kind === 'unavailable' || isUnsent(error)) this.#rotate(error);
  }

  /** Also ends the watches, because a watch on a frozen member or a dead connection would stay silent. */
  #rotate(error: EtcdError): void {
    const [failed, next, ...others] = this.#members;
    if (next !== undefined) this.#members = [next, ...others, failed];
    for (const watch of Array.from(this.#watches)) watch.end(error);
  }
}

export async function statusOf(member: Member): Promise<EtcdStatus> {
  const { version, dbSize, dbSizeInUse, errors } = await member.call(RPC.status, {}, CALL_MS);
  const sizes = { sizeBytes: Number(dbSize), inUseBytes: Number(dbSizeInUse) };
  return { endpoint: member.endpoint, version, ...sizes, errors };
}

function isUnsent(error: unknown): boolean {
  return error instanceof CallError && error.isUnsent;
}

function compareOf(condition: Condition): object {
  const { key } = condition;
  return condition.kind === 'value'
    ? { key, target: TARGET.value, value: condition.value }
    : { key, target: TARGET.createRevision, createRevision: 0 };
}

function requestOf(operation: Operation): object {
  return { [operation.kind]: operation };
}

function bytesPutBy(operations: readonly Operation[]): number {
  return operations.reduce((sum, each) => sum + (each.kind === 'put' ? each.value.length : 0), 0);
}
