/**
 * Serializes a log entry as JSON within a size limit. Most websocket clients accept frames of at most 1 MiB.
 *
 * ```
 *  fits            {index, …, data: {result}, facts: [{type, result}]}
 *  too long        {index, …, data: {result}, facts: [{type}], left_out: {members: ['/facts/0/result'], path}}
 *  still too long  {index, …, data: {}, facts: [{type}], left_out: {members: ['/facts/0/result', '/data/result'], path}}
 * ```
 *
 * First the facts omit the fields that `data` has. Then fields are dropped, largest first, until the entry fits. A GET of `path` returns the complete entry.
 */
import { decodeEntry, type Entry } from '../../log/format/command.ts';
import type { Outcome } from '../../projections/state-machine/outcome.ts';
import { decodeOutcome } from '../../projections/state-machine/stored-outcome.ts';
import type { RecordedEntry } from '../../protocols/group/history.ts';
import { pointerTo } from '../validation/field-errors.ts';
import { type EntryJson, entryJson, type LeftOut } from '../wire/entry.ts';
import { FRAME_BYTES_MAX } from '../../base/json.ts';

/** The maximum size of an entry in a stream. It leaves room for the frame's own fields. */
export const ENTRY_BYTES_MAX = FRAME_BYTES_MAX - 1024;

/** Command fields that facts duplicate. */
const REPEATED = ['config', 'result'] as const;

/** An entry and its outcome. */
interface EntryWithOutcome {
  readonly entry: Entry;
  readonly outcome: Outcome;
}

export interface GroupEntry extends EntryWithOutcome {
  /** The name of the group that the entry belongs to. */
  readonly group: string;
}

export function wholeEntryText({ entry, outcome }: EntryWithOutcome): string {
  return JSON.stringify(entryJson(entry, outcome));
}

/** Serializes an entry to at most `bytes` bytes. */
export function entryText(sent: GroupEntry, bytes = ENTRY_BYTES_MAX): string {
  const text = wholeEntryText(sent);
  return fits(text, bytes) ? text : shorterText(withoutRepetition(sent), bytes);
}

/** Decodes an entry and its outcome from their stored bytes. */
export function decodeRecordedEntry({
  frame,
  outcome,
}: Pick<RecordedEntry, 'frame' | 'outcome'>): EntryWithOutcome {
  const entry = decodeEntry(frame);
  return { entry, outcome: decodeOutcome(outcome, entry.data) };
}

/** Serializes an entry of any length. If it is long, its facts omit the fields that `data` already has. */
export function unrepeatedEntryText(sent: GroupEntry): string {
  const text = wholeEntryText(sent);
  if (fits(text, ENTRY_BYTES_MAX)) return text;
  const entry = withoutRepetition(sent);
  return entry.left_out.members.length === 0 ? text : JSON.stringify(entry);
}

/** Returns the API path of a single entry. */
function pathOf(group: string, index: number): string {
  return group === 'main'
    ? `/v1/log/${index}`
    : `/v1/groups/${encodeURIComponent(group)}/log/${index}`;
}

/** Skips the byte count for most strings, since a UTF-16 code unit takes at most three bytes in UTF-8. */
export function fits(text: string, bytes: number): boolean {
  return text.length * 3 <= bytes || Buffer.byteLength(text) <= bytes;
}

type Shortened = EntryJson & { readonly left_out: LeftOut };

function withoutRepetition({ entry, outcome, group }: GroupEntry): Shortened {
  const whole = entryJson(entry, outcome);
  const repeated = REPEATED.filter((name) => name in whole.data);
  const members = whole.facts.flatMap((fact, at) =>
    repeated.filter((name) => name in fact).map((name) => `/facts/${at}/${name}`),
  );
  const facts = whole.facts.map((fact) => without(fact, repeated));
  return { ...whole, facts, left_out: { members, path: pathOf(group, entry.index) } };
}

function without(members: object, names: readonly string[]): Readonly<Record<string, unknown>> {
  return Object.fromEntries(Object.entries(members).filter(([name]) => !names.includes(name)));
}

function shorterText(entry: Shortened, bytes: number): string {
  const text = JSON.stringify(entry);
  return fits(text, bytes)
    ? text
    : JSON.stringify(dropLargestFields(entry, Buffer.byteLength(text) - bytes));
}

/** Drops the largest fields of an entry that is `excess` bytes too long. */
function dropLargestFields(entry: Shortened, excess: number): EntryJson {
  const members: string[] = [];
  let left = excess + NOTE_BYTES;
  for (const part of partsOf(entry).toSorted((one, other) => other.bytes - one.bytes)) {
    if (left <= 0) break;
    members.push(part.pointer);
    left -= part.bytes;
  }
  const { members: inFacts, path } = entry.left_out;
  const all = members.includes('/facts') ? members : [...inFacts, ...members];
  return omitFields(entry, { members: all, path });
}

/** The space reserved for the `left_out` field. */
const NOTE_BYTES = 4096;

interface Part {
  readonly pointer: string;
  readonly bytes: number;
}

/** Returns the parts of an entry that can be dropped: each command field, the facts and the results. */
function partsOf({ data, facts, results = [] }: EntryJson): readonly Part[] {
  const fields = Object.entries(data).map(([name, value]) =>
    part(pointerTo(['data', name]), value),
  );
  return [...fields, part('/facts', facts), part('/results', results)];
}

function part(pointer: string, value: unknown): Part {
  return { pointer, bytes: Buffer.byteLength(JSON.stringify(value)) };
}

function omitFields(entry: EntryJson, left_out: LeftOut): EntryJson {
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
