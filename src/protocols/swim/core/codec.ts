/**
 * Messages as MessagePack arrays.
 *
 * ```
 *  message  [kind, claims, …the fields of the kind]
 *  claim    [id, node_id, incarnation, state, addresses, via, observers, refused]
 * ```
 *
 * Kinds and states are their places in a list. Further elements at the end of an array are ignored, so a later release can add some.
 */
import { Packr } from 'msgpackr';
import { z } from 'zod';
import { unpack } from '../../../log/format/message-pack.ts';
import { IDENTIFIER } from '../../../projections/machine/identifier.ts';
import {
  ADDRESSES_MAX,
  type Claim,
  MEMBER_ID_MAX,
  MEMBER_STATES,
  type Message,
  OBSERVERS_MAX,
} from './messages.ts';

/** A datagram of this size passes tunnels and overlays on Ethernet in one piece. */
export const DATAGRAM_BYTES_MAX = 1400;
export const STREAM_BYTES_MAX = 1_000_000;
/** The seal, and a message without its claims, take at most so much of a packet. */
export const OVERHEAD_BYTES = 80;

const NUMBER = z.int().min(0).max(MEMBER_ID_MAX);

export const CLAIM = z.object({
  id: NUMBER.min(1).describe('The process, by a number that it has drawn.'),
  node_id: IDENTIFIER,
  incarnation: NUMBER.describe('Rises when the process refutes a suspicion.'),
  state: z.enum(MEMBER_STATES).describe('Its state in gossip.'),
  addresses: z
    .array(z.string().regex(/^[\da-fA-F.:[\]]{1,53}$/))
    .max(ADDRESSES_MAX)
    .readonly()
    .describe('Its addresses for gossip, best first.'),
  via: NUMBER.describe('The process that relays packets to it; 0: none.'),
  observers: z
    .array(IDENTIFIER)
    .max(OBSERVERS_MAX)
    .readonly()
    .describe('The nodes that did not reach it.'),
  refused: z.boolean().describe('Its port was found closed.'),
});

/** The order of kinds and of fields is part of the format. */
const BODIES = {
  ping: z.object({ seq: NUMBER, path: NUMBER, retry: z.boolean() }),
  ack: z.object({ seq: NUMBER, path: NUMBER, digest: NUMBER }),
  ping_request: z.object({ seq: NUMBER, target: NUMBER }),
  nack: z.object({ seq: NUMBER, refused: z.boolean() }),
  gossip: z.object({}),
  sync: z.object({ is_answer: z.boolean() }),
} satisfies Record<Message['kind'], z.ZodObject>;
const KINDS = Object.keys(BODIES) as readonly Message['kind'][];
const ENVELOPE = z.tuple([z.int(), z.array(z.array(z.unknown()))], z.unknown());

const packr = new Packr({ useRecords: false });

export function encode(message: Message): Uint8Array {
  const claims = message.claims.map((claim) =>
    listed(CLAIM, { ...claim, state: MEMBER_STATES.indexOf(claim.state) }),
  );
  return packr.pack([
    KINDS.indexOf(message.kind),
    claims,
    ...listed(BODIES[message.kind], message),
  ]);
}

/** @returns undefined if the bytes are no message */
export function decode(bytes: Uint8Array): Message | undefined {
  try {
    const [place, claims, ...fields] = ENVELOPE.parse(unpack(bytes));
    const kind = KINDS[place];
    if (kind === undefined) return undefined;
    const body = BODIES[kind].parse(named(BODIES[kind], fields));
    return { kind, ...body, claims: claims.map(claimIn) } as Message;
  } catch {
    return undefined;
  }
}

/** At least the length of the encoded claim. Its texts are ASCII. */
export function bytesOf({ node_id, addresses, observers }: Claim): number {
  return [node_id, ...addresses, ...observers].reduce((sum, text) => sum + text.length + 2, 32);
}

function claimIn(values: readonly unknown[]): Claim {
  const fields = named(CLAIM, values);
  return CLAIM.parse({ ...fields, state: MEMBER_STATES[fields['state'] as number] });
}

function listed({ shape }: z.ZodObject, value: object): readonly unknown[] {
  return Object.keys(shape).map((name) => value[name as keyof object]);
}

function named({ shape }: z.ZodObject, values: readonly unknown[]): Record<string, unknown> {
  return Object.fromEntries(Object.keys(shape).map((name, place) => [name, values[place]]));
}
