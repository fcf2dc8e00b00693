/**
 * The part of etcd's v3 API that the engine uses. Keys are absolute: the store adds no prefix.
 *
 * Every call settles within a bounded time, and rejects only with an `EtcdError`. The store does
 * not repeat a transaction by itself. After any error, the transaction may or may not have been
 * applied, and it may still be applied later.
 */

/** A lease id in decimal. Ids have 64 bits, which a number cannot hold. */
export type LeaseId = string;

export interface KeyValue {
  readonly key: string;
  readonly value: Uint8Array;
}

/** One key, or with `end` the keys from `key` up to but not including `end`, in byte order. */
export interface KeyRange {
  readonly key: string;
  readonly end?: string;
}

export interface RangeRequest extends KeyRange {
  /** The most keys to return, lowest first. Default: all. */
  readonly limit?: number;
}

/** `value` fails for a key that does not exist. `absent` compares the create revision with 0. */
export type Condition =
  | { readonly kind: 'value'; readonly key: string; readonly value: Uint8Array }
  | { readonly kind: 'absent'; readonly key: string };

export type Operation =
  | ({ readonly kind: 'get' } & RangeRequest)
  | ({ readonly kind: 'delete' } & KeyRange)
  | ({ readonly kind: 'put'; readonly lease?: LeaseId } & KeyValue);

export interface Transaction {
  readonly conditions: readonly Condition[];
  readonly success: readonly Operation[];
  readonly failure: readonly Operation[];
}

export interface TransactionResult {
  readonly succeeded: boolean;
  /** One list for each operation of the branch that ran. Empty for a put or a delete. */
  readonly results: readonly (readonly KeyValue[])[];
}

export interface Lease {
  readonly id: LeaseId;
  /** As granted. etcd raises a length that is below its minimum. */
  readonly ttlSeconds: number;
}

/** A change of a key. `value` is undefined if the key was deleted, or its lease ended. */
export interface KeyChange {
  readonly key: string;
  readonly value: Uint8Array | undefined;
}

export interface Watcher {
  /** The watch is established. Every later change is reported, in order, until `ended`. */
  started(): void;
  changed(changes: readonly KeyChange[]): void;
  /** The last call, also if etcd loses its leader. The store does not resume the watch. */
  ended(error: EtcdError): void;
}

/** As reported by the member that is in use. */
export interface EtcdStatus {
  readonly endpoint: string;
  readonly version: string;
  /** The size of the database file, which etcd compares with its quota. */
  readonly sizeBytes: number;
  /** The part of the file that holds data. Compaction lowers it. */
  readonly inUseBytes: number;
  /** Raised alarms and other errors of the member, in etcd's words. */
  readonly errors: readonly string[];
}

export type EtcdErrorKind =
  /** No answer in time, no connection or no leader. A later call may succeed. */
  | 'unavailable'
  /** The quota is used up (NOSPACE). Reads, deletes and keep-alives still work. */
  | 'no_space'
  /** The certificate, the password or the rights were refused. */
  | 'denied'
  /** The request exceeds `--max-request-bytes` or `--max-txn-ops`. */
  | 'too_large'
  /** A put named a lease that has ended. */
  | 'no_lease';

export class EtcdError extends Error {
  override readonly name = 'EtcdError';
  readonly kind: EtcdErrorKind;

  /** `message` is shown to the operator: it names the endpoint, the cause and the remedy. */
  constructor(kind: EtcdErrorKind, message: string, options?: ErrorOptions) {
    super(message, options);
    this.kind = kind;
  }
}

export interface EtcdStore {
  /** A linearizable read. */
  range(request: RangeRequest): Promise<readonly KeyValue[]>;
  txn(transaction: Transaction): Promise<TransactionResult>;
  grantLease(ttlSeconds: number): Promise<Lease>;
  /** Renews the lease once. Resolves to false if the lease has ended. */
  keepAlive(lease: LeaseId): Promise<boolean>;
  /** Ends the lease and deletes its keys. Resolves also if the lease has already ended. */
  revokeLease(lease: LeaseId): Promise<void>;
  /** Watches from now on. Returns a function that cancels the watch without calling `ended`. */
  watch(range: KeyRange, watcher: Watcher): () => void;
  status(): Promise<EtcdStatus>;
  /** Releases the connections. Pending calls reject, and watches end without a call. */
  close(): void;
}

/** The range of all keys that begin with `prefix`, whose last character must be ASCII. */
export function withPrefix(prefix: string): Required<KeyRange> {
  const last = prefix.charCodeAt(prefix.length - 1);
  return { key: prefix, end: prefix.slice(0, -1) + String.fromCharCode(last + 1) };
}
