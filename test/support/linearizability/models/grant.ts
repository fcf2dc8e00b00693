/**
 * The model of a lease: its holder, fencing token and earliest expiry.
 *
 * If the response was lost, the token is only known to exceed all earlier tokens, until another response reveals it.
 * The lease is counted from the call, minus an allowance for clock skew. After that it may expire at any time.
 */
import { answeredAt, type Operation } from '../history.ts';

/** The holder and token that a response reports. */
export interface Named {
  readonly holder: string;
  readonly token: number;
}

export interface Grant {
  readonly holder: string;
  /** Null until a response reveals the token. */
  readonly token: number | null;
  /** The earliest expiry, in microseconds of the history's clock. */
  readonly until: number;
}

/** How early a lease may expire because of clock skew, in microseconds. */
const CLOCK_SLACK = 2_000_000;

export function earliestExpiry(operation: Operation, leaseMs: number): number {
  return operation.calledAt + leaseMs * 1000 - CLOCK_SLACK;
}

/** Reports whether the grant may have expired before the operation completed. */
export function mayHaveExpired(grant: Grant, operation: Operation): boolean {
  return answeredAt(operation) >= grant.until;
}

/** The highest token that is known to have been given. */
export function tokenKnown(grant: Grant, floor: number): number {
  return grant.token ?? floor;
}

/** Returns the grant with the observed token, or undefined if the grant cannot have that token. */
export function withToken(grant: Grant, token: number, floor: number): Grant | undefined {
  if (grant.token !== null) return grant.token === token ? grant : undefined;
  return token > floor ? { ...grant, token } : undefined;
}

export function describeGrant({ holder, token, until }: Grant): string {
  const number = token === null ? 'a token nobody heard' : `token ${token}`;
  return `held by ${holder}, ${number}, sure until ${until} µs`;
}

type Naming =
  | { readonly kind: 'granted'; readonly token: number }
  | ({ readonly kind: 'refused' | 'taken' | 'held' } & Named)
  | { readonly kind: 'stale' | 'seen'; readonly held: Named | null };

/** Reports whether a response has a token that is outdated, given that `known` was already issued. */
export function hasOutdatedToken(output: { readonly kind: string }, known: number): boolean {
  const { kind } = output;
  if (kind === 'granted') return (output as Naming & { kind: 'granted' }).token <= known;
  const named = namedIn(output as Naming);
  return named !== null && named.token < known;
}

/** Returns the holder and token in a response, or null if it has none. */
function namedIn(output: Naming): Named | null {
  if ('held' in output) return output.held;
  return 'holder' in output ? output : null;
}
