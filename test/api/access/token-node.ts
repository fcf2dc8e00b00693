/** A running node that asks for tokens: one for each role. */
import { randomBytes } from 'node:crypto';
import { TokenAccess, type TokenAccessOptions } from '../../../src/api/access/access.ts';
import { ROLES } from '../../../src/api/access/roles.ts';
import { type Credential, digestOf } from '../../../src/api/access/tokens.ts';
import { createHostCheck } from '../../../src/api/access/host.ts';
import { realClock } from '../../../src/base/real-clock.ts';
import type { Role } from '../../../src/projections/state-machine/projection.ts';

export const TOKENS: Readonly<Record<Role, string>> = {
  reader: 'token-of-the-reader',
  worker: 'token-of-the-worker',
  operator: 'token-of-the-operator',
  admin: 'token-of-the-admin',
};

/** Whose actor is `the-reader`, `the-worker` and so on. */
export const CREDENTIALS: readonly Credential[] = ROLES.map((role) => ({
  actor: `the-${role}`,
  role,
  digest: digestOf(TOKENS[role]),
}));

export function tokenAccess(changes: Partial<TokenAccessOptions> = {}): TokenAccess {
  return new TokenAccess({
    credentials: CREDENTIALS,
    key: randomBytes(32),
    anonymous: undefined,
    judgeHost: createHostCheck(['quorate.example']),
    clock: realClock,
    nonce: () => randomBytes(12).toString('base64url'),
    ...changes,
  });
}

export function bearing(token: string): Record<string, string> {
  return { authorization: `Bearer ${token}` };
}
