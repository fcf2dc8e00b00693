/** Tests stored entries for subjects and an actor. Most entries are rejected by their bytes, without decoding. */
import { type Subject, splitSubject } from '../../base/subject.ts';
import { decodeEntry, type Entry, packr } from '../../log/format/command.ts';
import type { Outcome } from '../state-machine/outcome.ts';
import { decodeOutcome } from '../state-machine/stored-outcome.ts';
import { subjectsOf } from '../subjects.ts';

export interface EntryCriteria {
  /** An entry must have at least one of these subjects. Undefined accepts every entry. */
  readonly subjects?: readonly Subject[] | undefined;
  readonly actor?: string | undefined;
}

/** An entry's frame, and its encoded outcome if that was recorded. */
interface StoredEntry {
  readonly frame: Buffer;
  readonly outcome: Uint8Array | undefined;
}

export type EntryMatcher = (stored: StoredEntry) => boolean;

export function createEntryMatcher({ subjects, actor }: EntryCriteria): EntryMatcher {
  const tests = [
    ...(actor === undefined ? [] : [createActorMatcher(actor)]),
    ...(subjects === undefined ? [] : [createSubjectMatcher(subjects)]),
  ];
  return (stored) => tests.every((test) => test(stored));
}

function createActorMatcher(actor: string): EntryMatcher {
  const needle = encodedText(actor);
  return ({ frame }) => frame.includes(needle) && decodeEntry(frame).actor === actor;
}

/** Above this number of subjects, decoding an entry is faster than looking for each id in its bytes. */
const NEEDLES_MAX = 16;

function createSubjectMatcher(subjects: readonly Subject[]): EntryMatcher {
  const wanted = new Set(subjects);
  const decodes: EntryMatcher = ({ frame, outcome }) => {
    const entry = decodeEntry(frame);
    return subjectsOf(entry, decodeIfRecorded(outcome, entry)).some((found) => wanted.has(found));
  };
  if (wanted.size > NEEDLES_MAX) return decodes;
  const needles = [...wanted].map((subject) => encodedText(splitSubject(subject).id));
  return (stored) => needles.some((needle) => contains(stored, needle)) && decodes(stored);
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
