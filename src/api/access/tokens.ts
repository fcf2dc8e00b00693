/**
 * The tokens that a node accepts, as the file of `AUTH_TOKENS_FILE` lists them:
 *
 * ```
 * [
 *   {"actor": "gpu-7", "role": "worker", "token_sha256": "9f86d0…"},     the SHA-256 of the token, in hex
 *   {"actor": "ana", "role": "admin", "token": "a-long-random-text"}      or the token itself
 * ]
 * ```
 *
 * Tokens are looked up by an HMAC of their SHA-256 under a key that no client knows. So how long a comparison takes
 * says nothing about any token, and its result, the `mark`, may name the token where the token must not appear.
 */
import { createHash, createHmac, timingSafeEqual } from 'node:crypto';
import { z } from 'zod';
import type { Role } from '../../projections/machine/projection.ts';
import { syntaxSlip } from '../../base/json-errors.ts';
import { OWN_ACTORS, ROLES } from './roles.ts';

/** More would be slow to read each time the file changes. */
const TOKENS_MAX = 10_000;
export const TOKEN_LENGTH_MIN = 16;

/** Names fit into logs and URLs as they are; `@` and `+` are for e-mail addresses. */
export const ACTOR = z
  .string()
  .regex(/^[A-Za-z0-9._:@+-]{1,128}$/, 'takes 1 to 128 letters, digits or . _ : @ + -')
  .refine((name) => !OWN_ACTORS.includes(name), 'is a name that only the cluster itself uses');

export const ROLE = z.enum(ROLES, `is one of ${ROLES.join(', ')}`);

const UNKNOWN_MEMBER = 'has a member besides actor, role, token and token_sha256';

const ENTRY = z
  .strictObject(
    {
      actor: ACTOR,
      role: ROLE,
      token: z
        .string()
        .min(TOKEN_LENGTH_MIN, `has at least ${TOKEN_LENGTH_MIN} characters`)
        .regex(/^[\x21-\x7e]*$/, 'holds visible ASCII characters only, and no spaces')
        .optional(),
      token_sha256: z
        .string()
        .regex(/^[0-9a-fA-F]{64}$/, 'is 64 hexadecimal digits')
        .optional(),
    },
    // The usual message quotes the name of a member, which may be a misplaced token.
    {
      error: ({ code }) => (code === 'unrecognized_keys' ? UNKNOWN_MEMBER : undefined),
    },
  )
  .refine(
    ({ token, token_sha256: hashed }) => (token === undefined) !== (hashed === undefined),
    'has either token or token_sha256',
  );

const FILE = z
  .array(ENTRY, 'is a JSON list')
  .min(1, 'is an empty list')
  .max(TOKENS_MAX, `has at most ${TOKENS_MAX} tokens`);

export interface Credential {
  readonly actor: string;
  readonly role: Role;
  /** SHA-256 of the token. */
  readonly digest: Buffer;
}

export type TokensRead =
  | { readonly kind: 'tokens'; readonly credentials: readonly Credential[] }
  | { readonly kind: 'fault'; readonly problem: string };

export function digestOf(token: string): Buffer {
  return createHash('sha256').update(token).digest();
}

/** Reads the text of the file. What is wrong with it is told without any of its values: they may be tokens. */
export function readTokens(text: string): TokensRead {
  const value = json(text);
  if (value === undefined) return { kind: 'fault', problem: `is not JSON at ${syntaxSlip(text)}` };
  const parsed = FILE.safeParse(value);
  if (!parsed.success) return { kind: 'fault', problem: problemOf(parsed.error.issues) };
  const credentials = parsed.data.map(credentialOf);
  const twice = firstTwice(credentials);
  return twice === undefined
    ? { kind: 'tokens', credentials }
    : { kind: 'fault', problem: `has the same token at ${placeOf([twice])} as before it` };
}

function json(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    // The message of the parser quotes the text.
    return undefined;
  }
}

function credentialOf({ actor, role, token, token_sha256 }: z.output<typeof ENTRY>): Credential {
  const digest = token === undefined ? Buffer.from(String(token_sha256), 'hex') : digestOf(token);
  return { actor, role, digest };
}

function problemOf([issue]: readonly z.core.$ZodIssue[]): string {
  if (issue === undefined || issue.path.length === 0) return String(issue?.message);
  return `is wrong at ${placeOf(issue.path)}: ${issue.message}`;
}

/** `entry 3, role`, counted from 1. */
function placeOf([place, ...members]: readonly PropertyKey[]): string {
  return [`entry ${Number(place) + 1}`, ...members.map(String)].join(', ');
}

/** The place of the first token that another one before it equals. */
function firstTwice(credentials: readonly Credential[]): number | undefined {
  const seen = new Set<string>();
  for (const [place, { digest }] of credentials.entries()) {
    const text = digest.toString('hex');
    if (seen.has(text)) return place;
    seen.add(text);
  }
  return undefined;
}

/** A credential with the name under which it is known inside this cluster. */
export interface Known extends Credential {
  readonly mark: string;
}

export class TokenTable {
  readonly #known: ReadonlyMap<string, Known>;
  readonly #key: Buffer;

  /** @param key shared by nodes that know each other's marks */
  constructor(credentials: readonly Credential[], key: Buffer) {
    this.#key = key;
    this.#known = new Map(
      credentials.map((credential) => {
        const mark = this.#markOf(credential.digest);
        return [mark, { ...credential, mark }];
      }),
    );
  }

  find(token: string): Known | undefined {
    const digest = digestOf(token);
    const known = this.#known.get(this.#markOf(digest));
    return known !== undefined && timingSafeEqual(known.digest, digest) ? known : undefined;
  }

  marked(mark: string | undefined): Known | undefined {
    return mark === undefined ? undefined : this.#known.get(mark);
  }

  /** A mark of any token, also of one that is not known here. */
  markOf(token: string): string {
    return this.#markOf(digestOf(token));
  }

  #markOf(digest: Buffer): string {
    return createHmac('sha256', this.#key).update(digest).digest('base64url');
  }
}
