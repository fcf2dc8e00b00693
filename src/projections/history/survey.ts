/**
 * The first pass of an audit. It checks each entry alone and against its neighbours, without folding anything. It
 * counts entries by type and term, bytes and the time span. It reports damage, gaps, decreasing terms or timestamps,
 * and unreadable envelopes. It also collects the agreed state roots, against which a replay is later compared.
 */
import { decodeEntry, type Entry, packr } from '../../log/format/command.ts';
import type { AuditDamage, AuditEntry, AuditRecord } from '../../log/format/audit-record.ts';
import type { Outcome } from '../state-machine/outcome.ts';
import { type AgreedRoot, agreedRoot } from './agreed-root.ts';
import { type AuditSource, Findings, type Progress } from './audit-source.ts';
import { type LogCounts, Tally } from './tally.ts';

export interface Survey {
  readonly counts: LogCounts;
  readonly agreed: readonly AgreedRoot[];
  readonly findings: Findings;
}

/** Surveys the log from index `from`, which defaults to the first entry that was not trimmed. */
export async function survey(
  evidence: AuditSource,
  progress: Progress,
  from?: number,
): Promise<Survey> {
  const surveyor = new Surveyor(evidence, from ?? evidence.first);
  for await (const sightings of evidence.read(surveyor.expected)) {
    for (const sighting of sightings) surveyor.take(sighting);
    progress(surveyor.expected - 1);
  }
  return surveyor.finish(evidence.last);
}

class Surveyor {
  readonly #tally = new Tally();
  readonly #agreed: AgreedRoot[] = [];
  readonly #findings: Findings;
  #expected: number;

  constructor({ group }: AuditSource, from: number) {
    this.#findings = new Findings(group.id);
    this.#expected = from;
  }

  /** The next index that a log without gaps would contain. */
  get expected(): number {
    return this.#expected;
  }

  take(sighting: AuditRecord): void {
    if (sighting.kind === 'entry') this.#takeEntry(sighting);
    else this.#takeDamage(sighting);
  }

  finish(last: number): Survey {
    const [from, problem] = [this.#expected, describeMissing(this.#expected, last)];
    if (from <= last) this.#findings.add({ index: from, where: 'log', offset: 0, problem });
    return { counts: this.#tally, agreed: this.#agreed, findings: this.#findings };
  }

  #takeDamage(seen: AuditDamage): void {
    this.#report(seen, seen.reason);
    // A damaged entry does not affect the entries after it.
    if (seen.what === 'entry') this.#expected = seen.index + 1;
  }

  #takeEntry(seen: AuditEntry): void {
    this.#tally.countFrame(seen);
    const [expected, problem] = [this.#expected, describeMisplaced(seen.index, this.#expected)];
    if (seen.index !== expected) this.#report({ ...seen, index: expected }, problem);
    this.#expected = seen.index + 1;
    const entry = tryDecodeEntry(seen.frame);
    if (entry === undefined) this.#report(seen, 'its command cannot be read by this build');
    else this.#read(entry, seen);
  }

  #read(entry: Entry, seen: AuditEntry): void {
    for (const problem of checkMonotonic(this.#tally.newest, entry)) this.#report(seen, problem);
    this.#tally.countEntry(entry);
    if (entry.type === 'state_root' && wasApplied(seen.outcome))
      this.#agreed.push(agreedRoot(entry));
  }

  #report({ index, where, offset }: AuditRecord, problem: string): void {
    this.#findings.add({ index, where, offset, problem });
  }
}

function tryDecodeEntry(frame: Buffer): Entry | undefined {
  try {
    return decodeEntry(frame);
  } catch {
    return undefined;
  }
}

/**
 * Returns a problem for a term or timestamp that is lower than in the previous entry. Neither may decrease within a
 * log.
 */
function checkMonotonic(before: Entry | undefined, { term, at }: Entry): readonly string[] {
  if (before === undefined) return [];
  const problems: string[] = [];
  if (term < before.term) problems.push(`its term is ${term}, after ${before.term}`);
  if (at < before.at)
    problems.push(`its stamp is ${before.at - at} ms earlier than that of the previous entry`);
  return problems;
}

function describeMisplaced(index: number, expected: number): string {
  if (index < expected) return `it lies where entry ${expected} should be, but is entry ${index}`;
  return describeMissing(expected, index - 1);
}

function describeMissing(from: number, to: number): string {
  return from === to ? `entry ${from} is missing` : `entries ${from} to ${to} are missing`;
}

/** Reports whether a `state_root` entry was applied. An entry without a recorded outcome counts as applied. */
function wasApplied(outcome: Uint8Array | undefined): boolean {
  if (outcome === undefined) return true;
  return (packr.unpack(outcome) as Outcome).kind === 'applied';
}
