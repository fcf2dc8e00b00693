/**
 * The idempotency key of a command in a client session: `quorate-session.CLIENT.NONCE.SLOT.SEQ`.
 *
 * Encoding the session as a key lets it work with every route and message that accepts an idempotency key. It also lets
 * a caller retry from another process.
 */

export interface SessionKeyParts {
  readonly client: number;
  readonly nonce: number;
  readonly slot: number;
  readonly seq: number;
}

/** The number of slots in a session. Slots are numbered from 0. */
export const SESSION_SLOTS = 1024;

const SESSION_KEY = /^quorate-session\.(\d{1,16})\.(\d{1,15})\.(\d{1,4})\.(\d{1,15})$/;

export function sessionKey({ client, nonce, slot, seq }: SessionKeyParts): string {
  return `quorate-session.${client}.${nonce}.${slot}.${seq}`;
}

/** Parses a session key. Returns undefined for an ordinary idempotency key. */
export function parseSessionKey(key: string): SessionKeyParts | undefined {
  const parts = SESSION_KEY.exec(key);
  if (parts === null || Number(parts[3]) >= SESSION_SLOTS) return undefined;
  return {
    client: Number(parts[1]),
    nonce: Number(parts[2]),
    slot: Number(parts[3]),
    seq: Number(parts[4]),
  };
}
