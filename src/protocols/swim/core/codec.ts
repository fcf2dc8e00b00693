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
 *
 * Messages are checked without zod. When a fleet starts, every agent decodes hundreds of claims before V8 has optimized
 * anything, and loading and running the schemas would delay its join. A test compares the checks with `CLAIM`.
 */
import { Packr } from 'msgpackr';
import { unpack } from '../../../log/format/message-pack.ts';
import {
  ADDRESSES_MAX,
  type MemberClaim,
  MEMBER_ID_MAX,
  MEMBER_STATES,
  type MemberState,
  type Message,
  NO_MEMBER,
  OBSERVERS_MAX,
} from './messages.ts';

/** The maximum datagram size. It avoids fragmentation in tunnels and overlay networks on Ethernet. */
export const DATAGRAM_BYTES_MAX = 1400;
export const STREAM_BYTES_MAX = 1_000_000;
/** An upper bound on the bytes that the encryption header, the tag and a message without claims occupy in a packet. */
export const OVERHEAD_BYTES = 80;

export const ADDRESS_PATTERN = /^[\da-fA-F.:[\]]{1,53}$/;
const NAME_PATTERN = /^[A-Za-z0-9._:-]{1,128}$/;

type Check = (value: unknown) => boolean;

const isNumber: Check = (value) =>
  Number.isInteger(value) && (value as number) >= 0 && (value as number) <= MEMBER_ID_MAX;
const isBoolean: Check = (value) => typeof value === 'boolean';
const isName = matches(NAME_PATTERN);

/** The checks of the elements of a claim, in the order of the wire format. */
const CLAIM_CHECKS: readonly Check[] = [
  (id) => isNumber(id) && id !== NO_MEMBER,
  isName,
  isNumber,
  (state) => isIndexOf(MEMBER_STATES, state),
  isListOf(matches(ADDRESS_PATTERN), ADDRESSES_MAX),
  isNumber,
  isListOf(isName, OBSERVERS_MAX),
  isBoolean,
];

/** The order of the kinds and of their fields is part of the wire format. */
const BODIES: Record<Message['kind'], Readonly<Record<string, Check>>> = {
  ping: { seq: isNumber, path: isNumber, retry: isBoolean },
  ack: { seq: isNumber, path: isNumber, digest: isNumber },
  ping_request: { seq: isNumber, target: isNumber },
  nack: { seq: isNumber, refused: isBoolean },
  gossip: {},
  sync: { is_answer: isBoolean },
};
const KINDS = Object.keys(BODIES) as readonly Message['kind'][];

type WireClaim = ReturnType<typeof encodeClaim>;
type WireMessage = readonly [kind: number, claims: readonly WireClaim[], ...fields: unknown[]];

const packr = new Packr({ useRecords: false });

export function encode(message: Message): Uint8Array {
  const fields = Object.keys(BODIES[message.kind]).map((name) => message[name as keyof Message]);
  return packr.pack([KINDS.indexOf(message.kind), message.claims.map(encodeClaim), ...fields]);
}

/** Returns undefined if the bytes are not a valid message. */
export function decode(bytes: Uint8Array): Message | undefined {
  try {
    const values = unpack(bytes);
    return isMessage(values) ? decodeMessage(values) : undefined;
  } catch {
    return undefined;
  }
}

/** Returns an upper bound on the encoded size of a claim. All strings in a claim are ASCII. */
export function bytesOf({ node_id, addresses, observers }: MemberClaim): number {
  return observers.reduce(addText, addresses.reduce(addText, addText(32, node_id)));
}

function addText(bytes: number, text: string): number {
  return bytes + text.length + 2;
}

function encodeClaim(claim: MemberClaim) {
  const { id, node_id, incarnation, addresses, via, observers, refused } = claim;
  const state = MEMBER_STATES.indexOf(claim.state);
  return [id, node_id, incarnation, state, addresses, via, observers, refused] as const;
}

function decodeClaim(values: WireClaim): MemberClaim {
  const [id, node_id, incarnation, place, addresses, via, observers, refused] = values;
  const state = MEMBER_STATES[place] as MemberState;
  return { id, node_id, incarnation, state, addresses, via, observers, refused };
}

function decodeMessage([place, claims, ...fields]: WireMessage): Message | undefined {
  const kind = KINDS[place] as Message['kind'];
  if (!passes(fields, Object.values(BODIES[kind]))) return undefined;
  const body = Object.keys(BODIES[kind]).map((name, at) => [name, fields[at]] as const);
  return { kind, ...Object.fromEntries(body), claims: claims.map(decodeClaim) } as Message;
}

const ENVELOPE_CHECKS: readonly Check[] = [
  (kind) => isIndexOf(KINDS, kind),
  isListOf((claim) => passes(claim, CLAIM_CHECKS), Number.POSITIVE_INFINITY),
];

function isMessage(values: unknown): values is WireMessage {
  return passes(values, ENVELOPE_CHECKS);
}

function passes(values: unknown, checks: readonly Check[]): boolean {
  return Array.isArray(values) && checks.every((check, place) => check(values[place]));
}

function isIndexOf(list: readonly unknown[], value: unknown): boolean {
  return isNumber(value) && (value as number) < list.length;
}

function isListOf(check: Check, lengthMax: number): Check {
  return (value) => Array.isArray(value) && value.length <= lengthMax && value.every(check);
}

function matches(pattern: RegExp): Check {
  return (value) => typeof value === 'string' && pattern.test(value);
}
