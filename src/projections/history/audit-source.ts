/**
 * The input and output of an audit. The input is the log of one group, read from the disk of a stopped node or through
 * the API of a running node. The output is one finding per problem. Problems are returned as data and never thrown.
 */
import type { GroupId } from '../../log/format/group.ts';
import type { AuditRecord } from '../../log/format/audit-record.ts';
import type { Projection } from '../state-machine/projection.ts';

export interface AuditSource {
  readonly group: GroupId;
  readonly projections: readonly Projection[];
  /** The oldest index that was not trimmed. */
  readonly first: number;
  /** The last index that the log is expected to contain. */
  readonly last: number;
  /** Reads all records from index `from` on, in order. May be called more than once. */
  read(from: number): AsyncIterable<readonly AuditRecord[]>;
  /** The snapshots of the group, oldest first. */
  readonly snapshots: readonly AuditSnapshot[];
}

export interface AuditSnapshot {
  readonly index: number;
  /** Path of the snapshot, for display. */
  readonly where: string;
  /** Streams the content. If the snapshot is damaged, opening it or reading it to the end throws. */
  content(): AsyncIterable<Uint8Array>;
}

export interface Finding {
  readonly group: string;
  readonly index: number;
  readonly where: string;
  readonly offset: number;
  readonly problem: string;
}

/** A finding without its group. */
export type Problem = Omit<Finding, 'group'>;

/** Callback that periodically receives the index that an audit has reached. */
export type Progress = (index: number) => void;

/**
 * Maximum number of findings to list. Further findings are only counted, so that a badly damaged log cannot exhaust
 * memory.
 */
export const FINDINGS_MAX = 10_000;

/** The findings of one group, in the order in which they were added. */
export class Findings {
  readonly listed: Finding[] = [];
  readonly #group: string;
  #count = 0;

  constructor(group: string) {
    this.#group = group;
  }

  /** Total number of findings, including unlisted ones. */
  get count(): number {
    return this.#count;
  }

  /** Reports whether a listed finding refers to this index. */
  hasIndex(index: number): boolean {
    return this.listed.some((finding) => finding.index === index);
  }

  add(problem: Problem): void {
    this.#count += 1;
    if (this.#count <= FINDINGS_MAX) this.listed.push({ group: this.#group, ...problem });
  }
}
