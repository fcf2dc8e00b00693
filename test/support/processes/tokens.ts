/** The parties of a demo. Each has its own token, with no more rights than it needs. */
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';

/** The role of each party. */
const ROLES = { feeder: 'operator', workers: 'worker', watcher: 'reader' } as const;

export type Party = keyof typeof ROLES;
export type Tokens = Readonly<Record<Party, string>>;

export interface Access {
  readonly actor: string;
  readonly role: 'reader' | 'worker' | 'operator';
  readonly token: string;
}

export function generateToken(): string {
  return randomBytes(24).toString('base64url');
}

export function generateTokens(): Tokens {
  return { feeder: generateToken(), workers: generateToken(), watcher: generateToken() };
}

export function writeTokens(file: string, tokens: Tokens): void {
  const parties = Object.keys(ROLES) as Party[];
  writeAccess(
    file,
    parties.map((actor) => ({ actor, role: ROLES[actor], token: tokens[actor] })),
  );
}

/** Writes the list that nodes read: `AUTH_TOKENS_FILE`. */
export function writeAccess(file: string, list: readonly Access[]): void {
  writeFileSync(file, JSON.stringify(list), { mode: 0o600 });
}
