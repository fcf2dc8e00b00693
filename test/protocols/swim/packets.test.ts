/** The parsers of gossip: messages, seals, and packets in a stream. */
import * as fc from 'fast-check';
import { pack } from 'msgpackr';
import { expect, test } from 'vitest';
import {
  bytesOf,
  decode,
  encode,
  OVERHEAD_BYTES,
  STREAM_BYTES_MAX,
} from '../../../src/protocols/swim/core/codec.ts';
import {
  MEMBER_ID_MAX,
  MEMBER_STATES,
  type Message,
} from '../../../src/protocols/swim/core/messages.ts';
import { CLAIM } from '../../../src/protocols/swim/invitation.ts';
import { ReplayWindow, PacketCipher } from '../../../src/protocols/swim/packet-cipher.ts';
import { framePackets, PacketReader } from '../../../src/protocols/swim/sockets.ts';
import { KEY } from '../../support/protocols/simulated-fleet.ts';

const SEEDED = { seed: 7947, numRuns: 200 };

const number = fc.integer({ min: 1, max: MEMBER_ID_MAX });
const name = fc.integer({ min: 1, max: 128 }).map((length) => 'n'.repeat(length));
const address = fc
  .oneof(
    fc.ipV4(),
    fc.ipV6().map((host) => `[${host}]`),
  )
  .map((host) => `${host}:65535`);
const claims = fc.array(
  fc.record({
    id: number,
    node_id: name,
    incarnation: number,
    state: fc.constantFrom(...MEMBER_STATES),
    addresses: fc.array(address, { maxLength: 4 }),
    via: number,
    observers: fc.array(name, { maxLength: 3 }),
    refused: fc.boolean(),
  }),
  { maxLength: 3 },
);
const messages: fc.Arbitrary<Message> = fc.oneof(
  fc.record({ kind: fc.constant('ping'), claims, seq: number, path: number, retry: fc.boolean() }),
  fc.record({ kind: fc.constant('ack'), claims, seq: number, path: number, digest: number }),
  fc.record({ kind: fc.constant('ping_request'), claims, seq: number, target: number }),
  fc.record({ kind: fc.constant('nack'), claims, seq: number, refused: fc.boolean() }),
  fc.record({ kind: fc.constant('gossip'), claims }),
  fc.record({ kind: fc.constant('sync'), claims, is_answer: fc.boolean() }),
);
const bytes = fc.uint8Array().map((array) => Buffer.from(array));

const seal = new PacketCipher(5, 0);
seal.useKeys([KEY]);

function flipped(original: Uint8Array, bit: number): Buffer {
  const copy = Buffer.from(original);
  copy[(bit >> 3) % copy.length]! ^= 1 << (bit & 7);
  return copy;
}

test('a message reads back, and its packet is no longer than reckoned', () => {
  fc.assert(
    fc.property(messages, (message) => {
      const plain = Buffer.from(encode(message));
      const [packet] = seal.encrypt(9, plain);
      expect(seal.decrypt(packet!)).toMatchObject({ from: 5, to: 9, message: plain });
      expect(decode(plain)).toEqual(message);
      expect(packet!.length).toBeLessThanOrEqual(
        message.claims.reduce((sum, claim) => sum + bytesOf(claim), OVERHEAD_BYTES),
      );
    }),
    SEEDED,
  );
});

test('a message that is cut is refused; one that is changed is refused or valid', () => {
  fc.assert(
    fc.property(messages, fc.nat(), (message, at) => {
      const plain = Buffer.from(encode(message));
      expect(decode(plain.subarray(0, at % plain.length))).toBeUndefined();
      const changed = decode(flipped(plain, at));
      expect(changed && decode(encode(changed))).toEqual(changed);
    }),
    SEEDED,
  );
});

test('a claim in a packet is accepted exactly when the schema of the API accepts it', () => {
  const valid: unknown[] = [7, 'gpu-7', 0, 0, ['10.0.0.7:7947'], 0, [], false];
  const numbers = [-1, 0, 0.5, 3, 4, MEMBER_ID_MAX, MEMBER_ID_MAX + 1];
  const texts = ['', '1', 'a b', 'gpu', 'f'.repeat(54), 'f'.repeat(128), 'f'.repeat(129)];
  const lists = [...texts.map((text) => [text]), [1], ...[3, 4, 5].map((n) => Array(n).fill('1'))];
  const names = Object.keys(CLAIM.shape);
  for (const [place, name] of names.entries())
    for (const value of [...numbers, ...texts, ...lists, null, true, {}]) {
      const values = valid.with(place, value);
      const state = typeof values[3] === 'number' ? MEMBER_STATES[values[3]] : undefined;
      const fields = Object.fromEntries(names.map((each, at) => [each, values[at]]));
      expect(decode(pack([4, [values]]))?.claims[0], `${name}: ${JSON.stringify(value)}`).toEqual(
        CLAIM.safeParse({ ...fields, state }).data,
      );
    }
});

test('a message with an unknown kind or a wrong field is refused, and extra fields are ignored', () => {
  for (const values of [[6, []], [-1, []], [4], [4, [7]], [5, []], [5, [], 1], [2, [], 1, -1], 4])
    expect(decode(pack(values)), JSON.stringify(values)).toBeUndefined();
  expect(decode(pack([5, [], true, 'later']))).toEqual({
    kind: 'sync',
    is_answer: true,
    claims: [],
  });
});

test('a packet that is cut, changed in one bit, or made up does not open', () => {
  fc.assert(
    fc.property(bytes, fc.nat(), (plain, at) => {
      const packet = seal.encrypt(9, plain)[0]!;
      for (const bad of [plain, flipped(packet, at), packet.subarray(0, at % packet.length)])
        expect(seal.decrypt(bad)).toBeTypeOf('string');
    }),
    SEEDED,
  );
});

test('no counter is taken twice, and one that few have overtaken is taken', () => {
  fc.assert(
    fc.property(
      fc.array(fc.integer({ min: 1, max: 150 }), { minLength: 200, maxLength: 300 }),
      (counters) => {
        const window = new ReplayWindow();
        const taken: number[] = [];
        const wrong = counters.filter((counter) => {
          const isDue =
            !taken.includes(counter) && taken.filter((each) => each > counter).length < 64;
          if (isDue) taken.push(counter);
          return window.isFirst({ from: 1, to: 2, counter, message: Buffer.alloc(0) }) !== isDue;
        });
        expect(wrong).toEqual([]);
      },
    ),
    SEEDED,
  );
});

test('a stream gives the same packets however it is split', () => {
  fc.assert(
    fc.property(fc.array(bytes), fc.integer({ min: 1, max: 30 }), (packets, size) => {
      const read: Buffer[] = [];
      const reader = new PacketReader((packet) => read.push(packet));
      const stream = framePackets(packets);
      for (let at = 0; at < stream.length; at += size) reader.read(stream.subarray(at, at + size));
      expect(read).toEqual(packets);
    }),
    SEEDED,
  );
});

test('a stream that announces too much is refused at its first four bytes', () => {
  const length = framePackets([Buffer.alloc(STREAM_BYTES_MAX + 1)]).subarray(0, 4);
  expect(new PacketReader(() => undefined).read(length)).toBe(false);
});
