/** A request to the service, and the options that govern its attempts. */
import type { Milliseconds } from '../../base/time.ts';
import type { Addresses } from './addresses.ts';
import type { Method, TransportOptions } from './transport.ts';

/** Options that every call accepts. */
export interface CallOptions {
  /** Aborts the call. A write that was already sent may still be applied. */
  readonly signal?: AbortSignal | undefined;
  /** The timeout of the call, including retries. */
  readonly timeoutMs?: Milliseconds | undefined;
  /**
   * If `false`, the first response is final, even if it is a transient error. The next address is tried only if a node
   * does not respond, and each address is tried at most once. Use this to query one specific node, or to implement your
   * own retries.
   */
  readonly retry?: boolean | undefined;
}

type QueryValue = string | number | boolean | undefined;

export interface Call {
  readonly method: Method;
  readonly path: string;
  readonly query?: Readonly<Record<string, QueryValue>>;
  readonly body?: unknown;
  readonly headers?: Readonly<Record<string, string>>;
  /** How long the node may hold the request while it waits for new data (long polling). */
  readonly waitMs?: Milliseconds | undefined;
  /** True if the route takes no idempotency key. Such a call is not retried once it may have been applied. */
  readonly isKeyless?: boolean;
}

export interface RequestsOptions extends TransportOptions {
  readonly addresses: Addresses;
  readonly timeoutMs: Milliseconds;
}
