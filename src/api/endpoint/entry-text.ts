/**
 * Serializes a log entry as JSON within a size limit. Most websocket clients accept frames of at most 1 MiB.
 *
 * ```
 *  fits            {index, …, data: {result}, facts: [{type, result}]}     unchanged
 *  too long        {index, …, data: {result}, facts: [{type}]}             facts omit the fields that `data` has
 *  still too long  {index, …, data: {}, facts: [{type}], left_out: {members: ['/data/result'], path: '/v1/log/17'}}
 * ```
 *
 * Fields are dropped, largest first, until the entry fits. A GET of `path` returns the complete entry.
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

/** Serializes an entry to at most `bytes` bytes. */
export function entryText(sent: GroupEntry, bytes = ENTRY_BYTES_MAX): string {
  const whole = entryJson(sent.entry, sent.outcome);
  const text = JSON.stringify(whole);
  return fits(text, bytes) ? text : shorterText(withoutRepetition(whole), sent.group, bytes);
}

/** Decodes an entry and its outcome from their stored bytes. */
export function decodeRecordedEntry({
  frame,
  outcome,
}: Pick<RecordedEntry, 'frame' | 'outcome'>): EntryWithOutcome {
  const entry = decodeEntry(frame);
  return { entry, outcome: decodeOutcome(outcome, entry.data) };
}

/** Serializes a complete entry. If the entry is long, its facts omit the fields that `data` already has. */
export function fullEntryText({ entry, outcome }: EntryWithOutcome): string {
  const whole = entryJson(entry, outcome);
  const text = JSON.stringify(whole);
  return fits(text, ENTRY_BYTES_MAX) ? text : JSON.stringify(withoutRepetition(whole));
}

/** Returns the API path of a single entry. */
function pathOf(group: string, index: number): string {
  return group === 'main'
    ? `/v1/log/${index}`
    : `/v1/groups/${encodeURIComponent(group)}/log/${index}`;
}

/** Skips the byte count for most strings, since a UTF-16 code unit takes at most three bytes in UTF-8. */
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
    : JSON.stringify(dropLargestFields(entry, group, Buffer.byteLength(text) - bytes));
}

/** Drops the largest fields of an entry that is `excess` bytes too long. */
function dropLargestFields(entry: EntryJson, group: string, excess: number): EntryJson {
  const members: string[] = [];
  let left = excess + NOTE_BYTES;
  for (const part of partsOf(entry).toSorted((one, other) => other.bytes - one.bytes)) {
    if (left <= 0) break;
    members.push(part.pointer);
    left -= part.bytes;
  }
  return omitFields(entry, { members, path: pathOf(group, entry.index) });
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
