/**
 * Encodes and decodes SWIM messages as MessagePack arrays.
 *
 * ```
 *  message  [kind, claims, …the fields of the kind]
 *  claim    [id, node_id, incarnation, state, addresses, via, observers, refused]
 * ```
 *
 * Kinds and states are encoded as list indexes. Extra elements at the end of an array are ignored, so later releases
 * can append fields.
 */
import { Packr } from 'msgpackr';
import { z } from 'zod';
import { unpack } from '../../../log/format/message-pack.ts';
import { IDENTIFIER } from '../../../projections/machine/identifier.ts';
import {
  ADDRESSES_MAX,
  type MemberClaim,
  MEMBER_ID_MAX,
  MEMBER_STATES,
  type Message,
  OBSERVERS_MAX,
} from './messages.ts';

/** The maximum datagram size. It avoids fragmentation in tunnels and overlay networks on Ethernet. */
export const DATAGRAM_BYTES_MAX = 1400;
export const STREAM_BYTES_MAX = 1_000_000;
/** An upper bound on the bytes that the encryption header, the tag and a message without claims occupy in a packet. */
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

/** The order of the kinds and of their fields is part of the wire format. */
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
    toFieldList(CLAIM, { ...claim, state: MEMBER_STATES.indexOf(claim.state) }),
  );
  return packr.pack([
    KINDS.indexOf(message.kind),
    claims,
    ...toFieldList(BODIES[message.kind], message),
  ]);
}

/** Returns undefined if the bytes are not a valid message. */
export function decode(bytes: Uint8Array): Message | undefined {
  try {
    const [place, claims, ...fields] = ENVELOPE.parse(unpack(bytes));
    const kind = KINDS[place];
    if (kind === undefined) return undefined;
    const body = BODIES[kind].parse(fromFieldList(BODIES[kind], fields));
    return { kind, ...body, claims: claims.map(decodeClaim) } as Message;
  } catch {
    return undefined;
  }
}

/** Returns an upper bound on the encoded size of a claim. All strings in a claim are ASCII. */
export function bytesOf({ node_id, addresses, observers }: MemberClaim): number {
  return [node_id, ...addresses, ...observers].reduce((sum, text) => sum + text.length + 2, 32);
}

function decodeClaim(values: readonly unknown[]): MemberClaim {
  const fields = fromFieldList(CLAIM, values);
  return CLAIM.parse({ ...fields, state: MEMBER_STATES[fields['state'] as number] });
}

function toFieldList({ shape }: z.ZodObject, value: object): readonly unknown[] {
  return Object.keys(shape).map((name) => value[name as keyof object]);
}

function fromFieldList(
  { shape }: z.ZodObject,
  values: readonly unknown[],
): Record<string, unknown> {
  return Object.fromEntries(Object.keys(shape).map((name, place) => [name, values[place]]));
}
