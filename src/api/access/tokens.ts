/**
 * Parses and looks up the tokens that a node accepts. They are listed in the file named by `AUTH_TOKENS_FILE`:
 *
 * ```
 * [
 *   {"actor": "gpu-7", "role": "worker", "token_sha256": "9f86d0…"},     the SHA-256 of the token, in hex
 *   {"actor": "ana", "role": "admin", "token": "a-long-random-text"},     or the token itself
 *   {"node": "gpu-8", "token_sha256": "60303a…"}                          confined to one machine
 * ]
 * ```
 *
 * Release 0.2.0 rejects a file that has `node`, so it never grants such a token a role.
 *
 * A token is looked up by its mark, which is the HMAC of its SHA-256 under a server-side key. Lookup timing therefore
 * reveals nothing about a token, and the mark can identify a token in places where the token must not appear.
 */
import { createHash, createHmac, timingSafeEqual } from 'node:crypto';
import { z } from 'zod';
import { IDENTIFIER } from '../../projections/state-machine/fields.ts';
import { machineActor } from '../../projections/work-queue/machine-tokens.ts';
import type { Role } from '../../projections/state-machine/projection.ts';
import { describeSyntaxError } from '../../base/json-errors.ts';
import { RESERVED_ACTORS, ROLES } from './roles.ts';

/** The maximum number of tokens. It bounds the time to reload the file after a change. */
const TOKENS_MAX = 10_000;
export const TOKEN_LENGTH_MIN = 16;

/** An actor name. It needs no escaping in logs and URLs. `@` and `+` allow email addresses. */
export const ACTOR = z
  .string()
  .regex(/^[A-Za-z0-9._:@+-]{1,128}$/, 'takes 1 to 128 letters, digits or . _ : @ + -')
  .refine((name) => !RESERVED_ACTORS.includes(name), 'is a name that only the cluster itself uses');

export const ROLE = z.enum(ROLES, `is one of ${ROLES.join(', ')}`);

export const NODE_NAME = z
  .string()
  .refine(
    (name) => IDENTIFIER.safeParse(name).success,
    'takes 1 to 128 letters, digits or . _ : -',
  );

/** The first part of a machine's actor if its entry has no `actor`. */
const MACHINE_LABEL = 'machine';

const UNKNOWN_MEMBER = 'has a member besides actor, role, node, token and token_sha256';

const ENTRY = z
  .strictObject(
    {
      actor: ACTOR.optional(),
      role: ROLE.optional(),
      node: NODE_NAME.optional(),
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
    // The default message quotes the unknown key, which could be a misplaced token.
    {
      error: ({ code }) => (code === 'unrecognized_keys' ? UNKNOWN_MEMBER : undefined),
    },
  )
  .refine(
    ({ token, token_sha256: hashed }) => (token === undefined) !== (hashed === undefined),
    'has either token or token_sha256',
  )
  .refine(({ node, actor }) => (node ?? actor) !== undefined, {
    path: ['actor'],
    error: 'is missing; an entry has actor and role, or node',
  })
  .refine(({ node, role }) => (node ?? role) !== undefined, {
    path: ['role'],
    error: `is one of ${ROLES.join(', ')}`,
  })
  .refine(({ node, role = 'worker' }) => node === undefined || role === 'worker', {
    path: ['role'],
    error: 'does not apply to the token of a machine; remove role or node',
  });

const FILE = z
  .array(ENTRY, 'is a JSON list')
  .min(1, 'is an empty list')
  .max(TOKENS_MAX, `has at most ${TOKENS_MAX} tokens`);

export interface Credential {
  readonly actor: string;
  /** The role, or null for the token of a machine. */
  readonly role: Role | null;
  /** The machine that the token is confined to. */
  readonly node?: string;
  /** SHA-256 of the token. */
  readonly digest: Buffer;
}

export type TokensParseResult =
  | { readonly kind: 'tokens'; readonly credentials: readonly Credential[] }
  | { readonly kind: 'fault'; readonly problem: string };

export function digestOf(token: string): Buffer {
  return createHash('sha256').update(token).digest();
}

/** Parses the tokens file. Error messages never quote values from the file, because they may be tokens. */
export function parseTokens(text: string): TokensParseResult {
  const value = json(text);
  if (value === undefined)
    return { kind: 'fault', problem: `is not JSON at ${describeSyntaxError(text)}` };
  const parsed = FILE.safeParse(value);
  if (!parsed.success) return { kind: 'fault', problem: problemOf(parsed.error.issues) };
  const credentials = parsed.data.map(credentialOf);
  const twice = findDuplicate(credentials);
  return twice === undefined
    ? { kind: 'tokens', credentials }
    : { kind: 'fault', problem: `has the same token at ${formatPath([twice])} as before it` };
}

function json(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    // Discard the parser's message, because it quotes the input.
    return undefined;
  }
}

function credentialOf({ token, token_sha256, ...holder }: z.output<typeof ENTRY>): Credential {
  const digest = token === undefined ? Buffer.from(String(token_sha256), 'hex') : digestOf(token);
  return { ...rightsOf(holder), digest };
}

function rightsOf({
  actor = MACHINE_LABEL,
  role,
  node,
}: z.output<typeof ENTRY>): Omit<Credential, 'digest'> {
  // The cast is safe because the schema requires a role in an entry without a machine.
  return node === undefined
    ? { actor, role: role as Role }
    : { actor: machineActor(actor, node), role: null, node };
}

function problemOf([issue]: readonly z.core.$ZodIssue[]): string {
  if (issue === undefined || issue.path.length === 0) return String(issue?.message);
  return `is wrong at ${formatPath(issue.path)}: ${issue.message}`;
}

/** Formats a path in the file, for example `entry 3, role`. Entries are numbered from 1. */
function formatPath([place, ...members]: readonly PropertyKey[]): string {
  return [`entry ${Number(place) + 1}`, ...members.map(String)].join(', ');
}

/** Returns the index of the first credential that repeats an earlier token. */
function findDuplicate(credentials: readonly Credential[]): number | undefined {
  const seen = new Set<string>();
  for (const [place, { digest }] of credentials.entries()) {
    const text = digest.toString('hex');
    if (seen.has(text)) return place;
    seen.add(text);
  }
  return undefined;
}

/** A credential and the mark that identifies it within the cluster. */
export interface KnownCredential extends Credential {
  readonly mark: string;
}

export class TokenTable {
  readonly #known: ReadonlyMap<string, KnownCredential>;
  readonly #key: Buffer;

  /** @param key the HMAC key. Nodes that share it compute the same marks. */
  constructor(credentials: readonly Credential[], key: Buffer) {
    this.#key = key;
    this.#known = new Map(
      credentials.map((credential) => {
        const mark = this.#markOf(credential.digest);
        return [mark, { ...credential, mark }];
      }),
    );
  }

  find(token: string): KnownCredential | undefined {
    const digest = digestOf(token);
    const known = this.#known.get(this.#markOf(digest));
    return known !== undefined && timingSafeEqual(known.digest, digest) ? known : undefined;
  }

  findByMark(mark: string | undefined): KnownCredential | undefined {
    return mark === undefined ? undefined : this.#known.get(mark);
  }

  /** Computes the mark of a token, whether or not the token is in the table. */
  markOf(token: string): string {
    return this.#markOf(digestOf(token));
  }

  #markOf(digest: Buffer): string {
    return createHmac('sha256', this.#key).update(digest).digest('base64url');
  }
}
