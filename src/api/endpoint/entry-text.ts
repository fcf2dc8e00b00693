/**
 * An entry as JSON text that fits where it is sent: a client's websocket takes frames of 1 MiB, as most do.
 *
 * ```
 *  fits            {index, …, data: {result}, facts: [{type, result}]}     as it is
 *  too long        {index, …, data: {result}, facts: [{type}]}             `data` has what the fact repeats
 *  still too long  {index, …, data: {}, facts: [{type}], left_out: {members: ['/data/result'], path: '/v1/log/17'}}
 * ```
 *
 * `path` answers the whole entry. Members go from the largest on, until the rest fits.
 */
import { decodeEntry, type Entry } from '../../log/format/command.ts';
import type { Outcome } from '../../projections/machine/outcome.ts';
import { decodeOutcome } from '../../projections/machine/stored-outcome.ts';
import type { RecordedEntry } from '../../protocols/group/history.ts';
import { pointerTo } from '../validation/field-errors.ts';
import { type EntryJson, entryJson, type LeftOut } from '../wire/entry.ts';
import { FRAME_BYTES_MAX } from '../../base/json.ts';

/** Bytes of an entry in a stream: a frame names its place besides. */
export const ENTRY_BYTES_MAX = FRAME_BYTES_MAX - 1024;

/** What facts repeat of their command. */
const REPEATED = ['config', 'result'] as const;

/** An entry with what it led to. */
interface Led {
  readonly entry: Entry;
  readonly outcome: Outcome;
}

export interface Sent extends Led {
  /** The group whose log it is of. */
  readonly group: string;
}

/** The entry as text of so many bytes at most. */
export function entryText(sent: Sent, bytes = ENTRY_BYTES_MAX): string {
  const whole = entryJson(sent.entry, sent.outcome);
  const text = JSON.stringify(whole);
  return fits(text, bytes) ? text : shorterText(withoutRepetition(whole), sent.group, bytes);
}

/** An entry from its stored bytes. */
export function ledOf({ frame, outcome }: Pick<RecordedEntry, 'frame' | 'outcome'>): Led {
  const entry = decodeEntry(frame);
  return { entry, outcome: decodeOutcome(outcome, entry.data) };
}

/** All of the entry; what facts repeat of a long one is left to `data`. */
export function wholeText({ entry, outcome }: Led): string {
  const whole = entryJson(entry, outcome);
  const text = JSON.stringify(whole);
  return fits(text, ENTRY_BYTES_MAX) ? text : JSON.stringify(withoutRepetition(whole));
}

/** Where a group's entry is read by itself. */
function pathOf(group: string, index: number): string {
  return group === 'main'
    ? `/v1/log/${index}`
    : `/v1/groups/${encodeURIComponent(group)}/log/${index}`;
}

/** Characters take three bytes at most: most texts need not be counted. */
function fits(text: string, bytes: number): boolean {
  return text.length * 3 <= bytes || Buffer.byteLength(text) <= bytes;
}

function withoutRepetition(whole: EntryJson): EntryJson {
  const repeated = REPEATED.filter((name) => name in whole.data);
  return { ...whole, facts: whole.facts.map((fact) => without(fact, repeated)) };
}

function without(members: object, names: readonly string[]): Readonly<Record<string, unknown>> {
  return Object.fromEntries(Object.entries(members).filter(([name]) => !names.includes(name)));
}

function shorterText(entry: EntryJson, group: string, bytes: number): string {
  const text = JSON.stringify(entry);
  return fits(text, bytes)
    ? text
    : JSON.stringify(shortened(entry, group, Buffer.byteLength(text) - bytes));
}

/** @param excess by how many bytes it is too long */
function shortened(entry: EntryJson, group: string, excess: number): EntryJson {
  const members: string[] = [];
  let left = excess + NOTE_BYTES;
  for (const part of partsOf(entry).toSorted((one, other) => other.bytes - one.bytes)) {
    if (left <= 0) break;
    members.push(part.pointer);
    left -= part.bytes;
  }
  return lacking(entry, { members, path: pathOf(group, entry.index) });
}

/** What is said of what was left out: names of members, and where they are read. */
const NOTE_BYTES = 4096;

interface Part {
  readonly pointer: string;
  readonly bytes: number;
}

/** What can be left out of an entry: the fields of its command, and what they led to. */
function partsOf({ data, facts, results = [] }: EntryJson): readonly Part[] {
  const fields = Object.entries(data).map(([name, value]) =>
    part(pointerTo(['data', name]), value),
  );
  return [...fields, part('/facts', facts), part('/results', results)];
}

function part(pointer: string, value: unknown): Part {
  return { pointer, bytes: Buffer.byteLength(JSON.stringify(value)) };
}

function lacking(entry: EntryJson, left_out: LeftOut): EntryJson {
  const isThere = (pointer: string): boolean => !left_out.members.includes(pointer);
  const data = Object.entries(entry.data).filter(([name]) => isThere(pointerTo(['data', name])));
  return {
    ...entry,
    data: Object.fromEntries(data),
    facts: isThere('/facts') ? entry.facts : [],
    results: isThere('/results') ? entry.results : undefined,
    left_out,
  };
}
