/** Keeps the secrets of a node from commands, and all known secrets out of errors and results. */
import { envValue } from '../../config/env-value.ts';
import { LEGACY_PREFIX, PREFIX, type Setting, SETTINGS } from '../../config/settings.ts';

const SECRET_VARIABLES = new Set(
  Object.entries<Setting<unknown>>(SETTINGS)
    .filter(([, { isSecret }]) => isSecret === true)
    .flatMap(([name, { source = [] }]) => [name, ...source])
    .flatMap((name) => [PREFIX + name, LEGACY_PREFIX + name]),
);
/** Settings that name a file with secrets. */
const SECRET_FILE_VARIABLES = new Set(
  (['CLUSTER_TLS_KEY', 'HTTP_TLS_KEY', 'AUTH_TOKENS_FILE'] satisfies (keyof typeof SETTINGS)[]).map(
    (name) => PREFIX + name,
  ),
);
/** Nodes accept no shorter secret, and masking a short word would garble results. */
const SECRET_LENGTH_MIN = 8;

function isIn(names: ReadonlySet<string>, variable: string): boolean {
  return names.has(variable.trim().toUpperCase());
}

/** Returns the environment that commands inherit. It includes QUORATE_TOKEN. */
export function withoutNodeSecrets(env: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  const isPublic = (name: string): boolean =>
    !isIn(SECRET_VARIABLES, name) && !isIn(SECRET_FILE_VARIABLES, name);
  return Object.fromEntries(Object.entries(env).filter(([name]) => isPublic(name)));
}

export class Redactor {
  readonly #secrets: readonly string[];

  /** @param token the access token that the worker uses */
  constructor(env: NodeJS.ProcessEnv, token = '') {
    const names = Object.keys(env).filter((name) => isIn(SECRET_VARIABLES, name));
    this.#secrets = [token, ...['QUORATE_TOKEN', ...names].map((name) => envValue(env[name]))]
      .filter((secret) => secret.length >= SECRET_LENGTH_MIN)
      .flatMap((secret) => [
        secret,
        JSON.stringify(secret).slice(1, -1),
        encodeURIComponent(secret),
      ])
      .sort((one, other) => other.length - one.length);
  }

  /** The size of the longest secret in bytes. */
  get margin(): number {
    return Math.max(0, ...this.#secrets.map((secret) => Buffer.byteLength(secret)));
  }

  /** Replaces each byte of each secret with an asterisk. */
  redact(text: string): string {
    return this.#secrets.reduce(
      (masked, secret) => masked.replaceAll(secret, '*'.repeat(Buffer.byteLength(secret))),
      text,
    );
  }

  /** Returns the length of the longest end of `text` with which a secret begins. */
  openSecretLength(text: string): number {
    for (let length = Math.min(text.length, this.margin); length > 0; length--) {
      const end = text.slice(-length);
      if (this.#secrets.some((secret) => secret.startsWith(end))) return length;
    }
    return 0;
  }

  /**
   * Returns the last `bytes` bytes of the redacted text. If the text is itself a tail, it needs `margin` more bytes, so
   * that a secret that was cut in two is discarded.
   */
  redactTail(text: string, bytes: number): string {
    return Buffer.from(this.redact(text)).subarray(-bytes).toString();
  }

  /** Redacts the strings and keys of a parsed JSON value. */
  redactJson(value: unknown): unknown {
    if (typeof value === 'string') return this.redact(value);
    if (Array.isArray(value)) return value.map((element) => this.redactJson(element));
    return value instanceof Object ? this.#redactObject(value) : value;
  }

  #redactObject(value: object): object {
    return Object.fromEntries(
      Object.entries(value).map(([key, field]) => [this.redact(key), this.redactJson(field)]),
    );
  }
}
