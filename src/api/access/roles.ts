/** The roles in ascending order. Each role includes the permissions of the roles before it. */
import type { Role } from '../../projections/state-machine/projection.ts';

export const ROLES = ['reader', 'worker', 'operator', 'admin'] as const satisfies readonly Role[];

/** The identity of the sender of a request. */
export interface Caller {
  /** The name recorded in the caller's log entries, or null if the caller sent no token. */
  readonly actor: string | null;
  /** The caller's role, or null if the caller sent no token or the token of a machine. */
  readonly role: Role | null;
  /** The machine that the token is confined to (`machine-rights.ts`). */
  readonly node?: string | undefined;
  /** An HMAC that identifies the token without revealing it. Absent if the caller sent no token. */
  readonly mark?: string;
}

/** The callers that an endpoint admits. */
export interface Audience {
  /** The minimum role. Null makes the endpoint public, even if the node requires tokens. */
  readonly role: Role | null;
  /** Whether the endpoint also admits the tokens of machines. It must then confine them itself. */
  readonly admitsMachines?: boolean | undefined;
}

/** The caller on a node without tokens. Such a node listens only on loopback and trusts every local process. */
export const LOCAL_CALLER = { actor: 'loopback', role: 'admin' } as const satisfies Caller;

/** Actor names reserved for entries that the cluster itself writes. Tokens cannot use these names. */
export const RESERVED_ACTORS: readonly string[] = [
  LOCAL_CALLER.actor,
  'configuration',
  'duty',
  'engine',
];

/** Reports whether `role` is at least `needed`. */
export function permits(role: Role | null, needed: Role): boolean {
  return role !== null && ROLES.indexOf(role) >= ROLES.indexOf(needed);
}

/** Returns the name to record in the caller's log entries. Throws if the caller is anonymous. */
export function actorOf({ actor }: Caller): string {
  if (actor === null) throw new Error('a caller without a token writes nothing');
  return actor;
}
