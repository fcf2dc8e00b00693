/**
 * Tests entries for a command type, facts, subjects and an actor. The stream, the log routes and the command line share
 * it, so a filter means the same everywhere. Most stored entries are rejected by their bytes, without decoding.
 */
import { type Subject, splitSubject } from '../../base/subject.ts';
import { decodeEntry, type Entry, packr } from '../../log/format/command.ts';
import type { Outcome } from '../state-machine/outcome.ts';
import { decodeOutcome } from '../state-machine/stored-outcome.ts';
import { subjectsOf } from '../subjects.ts';

/** An entry must meet every criterion that is defined. */
export interface EntryCriteria {
  readonly type?: ((type: string) => boolean) | undefined;
  /** An entry must have a fact of at least one of these types. */
  readonly facts?: readonly string[] | undefined;
  /** An entry must have at least one of these subjects. */
  readonly subjects?: readonly Subject[] | undefined;
  readonly actor?: string | undefined;
}

/** A decoded entry. Its subjects are found once, however many criteria are tested. */
export class DecodedEntry<Recorded extends Outcome | undefined = Outcome | undefined> {
  readonly entry: Entry;
  readonly #decodeOutcome: () => Recorded;
  #outcome: Recorded | undefined;
  #subjects: readonly Subject[] | undefined;

  constructor(entry: Entry, decode: () => Recorded) {
    this.entry = entry;
    this.#decodeOutcome = decode;
  }

  get outcome(): Recorded {
    return (this.#outcome ??= this.#decodeOutcome());
  }

  get subjects(): readonly Subject[] {
    return (this.#subjects ??= subjectsOf(this.entry, this.outcome));
  }
}

export type DecodedMatcher = (decoded: DecodedEntry) => boolean;

/** Returns undefined if the criteria accept every entry. */
export function createDecodedMatcher({
  type,
  actor,
  facts,
  subjects,
}: EntryCriteria): DecodedMatcher | undefined {
  const tests = [
    ...ifDefined(type, matchType),
    ...ifDefined(actor, matchActor),
    ...ifDefined(facts, matchFacts),
    ...ifDefined(subjects, matchSubjects),
  ];
  return tests.length <= 1 ? tests[0] : (decoded) => tests.every((test) => test(decoded));
}

function ifDefined<Value, Test>(value: Value | undefined, create: (value: Value) => Test): Test[] {
  return value === undefined ? [] : [create(value)];
}

function matchType(matches: (type: string) => boolean): DecodedMatcher {
  return ({ entry }) => matches(entry.type);
}

function matchActor(actor: string): DecodedMatcher {
  return ({ entry }) => entry.actor === actor;
}

function matchFacts(facts: readonly string[]): DecodedMatcher {
  const wanted = new Set(facts);
  return ({ outcome }) =>
    outcome?.kind === 'applied' && outcome.facts.some(({ type }) => wanted.has(type));
}

function matchSubjects(subjects: readonly Subject[]): DecodedMatcher {
  const wanted = new Set(subjects);
  return (decoded) => decoded.subjects.some((found) => wanted.has(found));
}

/** An entry's frame, and its encoded outcome if that was recorded. */
interface StoredEntry {
  readonly frame: Buffer;
  readonly outcome: Uint8Array | undefined;
}

export type EntryMatcher = (stored: StoredEntry) => boolean;

/** Above this number of texts, decoding an entry is faster than looking for each text in its bytes. */
const NEEDLES_MAX = 16;

export function createEntryMatcher(criteria: EntryCriteria): EntryMatcher {
  const matches = createDecodedMatcher(criteria);
  if (matches === undefined) return () => true;
  const needles = needlesOf(criteria);
  return (stored) => {
    if (!needles.every((list) => list.some((needle) => contains(stored, needle)))) return false;
    const entry = decodeEntry(stored.frame);
    return matches(new DecodedEntry(entry, () => decodeIfRecorded(stored.outcome, entry)));
  };
}

/** Returns lists of encoded texts. The bytes of a match contain one text of each list. */
function needlesOf({ actor, facts, subjects }: EntryCriteria): readonly (readonly Buffer[])[] {
  const ids = subjects?.map((subject) => splitSubject(subject).id);
  return [actor === undefined ? undefined : [actor], facts, ids]
    .filter((texts) => texts !== undefined)
    .filter((texts) => texts.length <= NEEDLES_MAX)
    .map((texts) => texts.map(encodedText));
}

export function decodeIfRecorded(
  outcome: Uint8Array | undefined,
  { data }: Entry,
): Outcome | undefined {
  return outcome === undefined ? undefined : decodeOutcome(outcome, data);
}

function contains({ frame, outcome }: StoredEntry, needle: Buffer): boolean {
  return frame.includes(needle) || (outcome !== undefined && asBuffer(outcome).includes(needle));
}

function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}

/** Returns a string as entries store it. The length prefix keeps `w1` from matching `w10`. */
function encodedText(text: string): Buffer {
  return Buffer.from(packr.pack(text));
}
