/**
 * Reads the fields of an untrusted message in order and validates the type of each. Callers can rely on the shape of
 * the returned values.
 */
import { packr } from '../../log/format/command.ts';
import type { Member, Members } from '../../log/format/members.ts';

/** The bytes are not a valid message. The link on which they arrived should no longer be trusted. */
export class BadMessage extends Error {}

/**
 * The maximum length of a member list. It exceeds the largest group, with room for both halves of a joint
 * configuration.
 */
const MEMBERS_MAX = 64;
const ADDRESSES_MAX = 16;

export class Fields {
  readonly #values: readonly unknown[];
  #next = 0;

  private constructor(values: readonly unknown[]) {
    this.#values = values;
  }

  /** @throws BadMessage if the bytes are not a single MessagePack array */
  static of(bytes: Buffer): Fields {
    return Fields.#from(unpackMessage(bytes));
  }

  /** Reads an integer from 0 to 2^53 - 1. */
  uint(): number {
    return this.#take(isUint, 'a whole number');
  }

  optionalUint(): number | undefined {
    return this.#take(isOptionalUint, 'a whole number or nothing') ?? undefined;
  }

  flag(): boolean {
    return this.#take(isFlag, 'true or false');
  }

  text(): string {
    return this.#take(isText, 'a text');
  }

  /** Reads a text that may be null, or missing at the end of the message. */
  optionalText(): string | undefined {
    return this.#take(isOptionalText, 'a text or nothing') ?? undefined;
  }

  bytes(): Buffer {
    return this.#take(isBytes, 'bytes');
  }

  /** Reads a list of buffers. */
  bytesList(): readonly Buffer[] {
    return this.#take(isBytesList, 'a list of bytes');
  }

  members(): Members {
    return this.#take(isMembers, 'members of a group');
  }

  /** Reads all remaining fields, each of which must be a nested list of fields. */
  rest(): readonly Fields[] {
    const lists = this.#values.slice(this.#next);
    this.#next = this.#values.length;
    return lists.map((values) => Fields.#from(values));
  }

  /** @throws BadMessage if the value is not an array */
  static #from(values: unknown): Fields {
    if (!Array.isArray(values)) throw new BadMessage('not a list of fields');
    return new Fields(values);
  }

  #take<Value>(isExpected: (value: unknown) => value is Value, expected: string): Value {
    const value = this.#values[this.#next];
    this.#next += 1;
    if (isExpected(value)) return value;
    throw new BadMessage(`field ${this.#next} is not ${expected}`);
  }
}

function unpackMessage(bytes: Buffer): unknown {
  try {
    return packr.unpack(bytes);
  } catch (error) {
    throw new BadMessage('not MessagePack', { cause: error });
  }
}

export function isUint(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}

function isOptionalUint(value: unknown): value is number | null {
  return value === null || isUint(value);
}

function isFlag(value: unknown): value is boolean {
  return typeof value === 'boolean';
}

function isText(value: unknown): value is string {
  return typeof value === 'string';
}

function isOptionalText(value: unknown): value is string | null | undefined {
  return isText(value ?? '');
}

function isBytes(value: unknown): value is Buffer {
  return Buffer.isBuffer(value);
}

function isBytesList(value: unknown): value is Buffer[] {
  return Array.isArray(value) && value.every(isBytes);
}

export function isMembers(value: unknown): value is Members {
  const { voters, outgoing, learners } = Object(value) as Partial<Record<string, unknown>>;
  return [voters, outgoing, learners].every(isMemberList);
}

function isMemberList(value: unknown): value is Member[] {
  return Array.isArray(value) && value.length <= MEMBERS_MAX && value.every(isMember);
}

function isMember(value: unknown): value is Member {
  const { id, store, addresses } = Object(value) as Partial<Record<string, unknown>>;
  return isText(id) && isText(store) && isAddresses(addresses);
}

function isAddresses(value: unknown): value is string[] {
  return Array.isArray(value) && value.length <= ADDRESSES_MAX && value.every(isText);
}
