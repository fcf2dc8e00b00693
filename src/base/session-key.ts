/**
 * The idempotency key of a command in a client session: `quorate-session.CLIENT.NONCE.SLOT.SEQ`.
 *
 * As a key, it fits every route and message that takes one, and a caller can repeat it from another process.
 */

export interface SlotMark {
  readonly client: number;
  readonly nonce: number;
  readonly slot: number;
  readonly seq: number;
}

/** Slots of one session. They are numbered from 0. */
export const SESSION_SLOTS = 1024;

const SESSION_KEY = /^quorate-session\.(\d{1,16})\.(\d{1,15})\.(\d{1,4})\.(\d{1,15})$/;

export function sessionKey({ client, nonce, slot, seq }: SlotMark): string {
  return `quorate-session.${client}.${nonce}.${slot}.${seq}`;
}

/** Returns undefined for an ordinary key. */
export function parseSessionKey(key: string): SlotMark | undefined {
  const parts = SESSION_KEY.exec(key);
  if (parts === null || Number(parts[3]) >= SESSION_SLOTS) return undefined;
  return {
    client: Number(parts[1]),
    nonce: Number(parts[2]),
    slot: Number(parts[3]),
    seq: Number(parts[4]),
  };
}
