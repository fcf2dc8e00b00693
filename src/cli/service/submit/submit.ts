/** Implements `quorate work add --file`: reads the file, checks every row, and adds those that the service lacks. */
import { formatCount, formatNumber } from '../../../base/format.ts';
import { realClock } from '../../../base/real-clock.ts';
import type { JsonObject } from '../../terminal/arguments.ts';
import type { Service } from '../../terminal/connection.ts';
import { EXIT } from '../../terminal/exit.ts';
import type { Report } from '../../terminal/report.ts';
import { StatusLine } from '../../terminal/status-line.ts';
import { formatJson } from '../../../base/terminal-text.ts';
import { type Answer, batchesOf, sendBatch } from './batches.ts';
import { Faults } from './faults.ts';
import { type FileItem, readItems } from './items.ts';
import type { DecimalMark } from './numbers.ts';
import { orderItems } from './order.ts';
import { merge } from './rows.ts';
import { readSource } from './source.ts';
import { survey } from './survey.ts';

export interface FileFlags {
  readonly file: string;
  readonly key?: string;
  readonly decimal?: DecimalMark;
  readonly dryRun?: boolean;
}

export interface Submitted {
  readonly report: Report;
  /** The ids of all rows, in the order of the file. */
  readonly ids: readonly string[];
}

/** `left` is for rows that were not sent, or that found their queue full. */
type Outcome = 'added' | 'existed' | 'refused' | 'left';

const REPEAT = 'repeat the command to add the rest; no item will be added twice';

export async function submitFile(
  service: Service,
  flags: FileFlags,
  defaults: JsonObject,
): Promise<Submitted> {
  const submission = new Submission(service, flags);
  try {
    return await submission.run(merge({}, defaults));
  } finally {
    submission.status.end();
  }
}

class Submission {
  readonly status: StatusLine;
  readonly #service: Service;
  readonly #flags: FileFlags;
  readonly #faults: Faults;
  readonly #outcomes = new Map<FileItem, Outcome>();
  #progress = '';
  #fullQueue: Answer | undefined;

  constructor(service: Service, flags: FileFlags) {
    this.#service = service;
    this.#flags = flags;
    this.#faults = new Faults(flags.file === '-' ? 'stdin' : flags.file);
    this.status = new StatusLine(service.screen, realClock, () => this.#progress);
  }

  async run(defaults: JsonObject): Promise<Submitted> {
    const { items, fresh } = await this.#check(defaults);
    const ids = items.map(({ work_id }) => work_id);
    if (this.#flags.dryRun === true) return { ids, report: this.#preview(items) };
    await this.#addAll(fresh);
    return { ids, report: this.#report(items) };
  }

  async #check(defaults: JsonObject) {
    const faults = this.#faults;
    const { file: path, key, decimal } = this.#flags;
    const onProgress = (rows: number): void => {
      this.#progress = `reading ${faults.file}: ${formatCount(rows, 'row')}`;
    };
    const text = await readSource(path, faults);
    const file = await readItems(text, { defaults, key, decimal, onProgress }, faults);
    const ordered = orderItems(file.items, faults);
    this.#progress = `looking up ${formatCount(ordered.length, 'item')} at the service`;
    const known = await survey(this.#service, file, faults).catch((error: unknown) => {
      // The faults of the file can be corrected without a node.
      faults.throwIfAny();
      throw error;
    });
    faults.throwIfAny();
    for (const item of ordered)
      this.#outcomes.set(item, known.has(item.work_id) ? 'existed' : 'left');
    return { items: file.items, fresh: ordered.filter(({ work_id }) => !known.has(work_id)) };
  }

  /** Batches are sent one at a time, which keeps the order of the file and of dependencies. */
  async #addAll(fresh: readonly FileItem[]): Promise<void> {
    let sent = 0;
    for (const batch of batchesOf(fresh)) {
      const share = `${formatNumber(sent)} of ${formatCount(fresh.length, 'item')}`;
      this.#progress = `adding: ${share}, ${Math.floor((100 * sent) / fresh.length)} %`;
      const answers = await sendBatch(this.#service, batch).catch((error: unknown) => {
        this.status.note(`stopped at line ${batch[0]?.line}, after ${share}; ${REPEAT}`);
        throw error;
      });
      this.#fullQueue = answers.find(({ code }) => code === 'backpressure');
      for (const answer of answers) this.#record(answer);
      if (this.#fullQueue !== undefined) return;
      sent += batch.length;
    }
  }

  #record({ row, code, detail }: Answer): void {
    const outcome = this.#outcomeOf(code);
    this.#outcomes.set(row, outcome);
    if (outcome === 'refused') this.#faults.add(row.line, detail);
  }

  #outcomeOf(code: string | undefined): Outcome {
    if (code === undefined) return 'added';
    if (code === 'exists') return 'existed';
    // An item is also refused if the one that it waits for found no room.
    return this.#fullQueue === undefined ? 'refused' : 'left';
  }

  #count(outcome: Outcome): number {
    return [...this.#outcomes.values()].filter((each) => each === outcome).length;
  }

  #preview(items: readonly FileItem[]): Report {
    const rows = items.map(({ item }) => item);
    const counts = `${formatCount(this.#count('left'), 'item')} would be added`;
    this.status.note([counts, ...this.#describeExisting(items)].join('; '));
    return { exit: EXIT.fine, data: rows, rows, lines: rows.map((row) => formatJson(row)) };
  }

  #report(items: readonly FileItem[]): Report {
    const [added, existed, refused, left] = (['added', 'existed', 'refused', 'left'] as const).map(
      (outcome) => this.#count(outcome),
    ) as [number, number, number, number];
    const rows = items.map((row) => ({
      work_id: row.work_id,
      line: row.line,
      outcome: this.#outcomes.get(row),
    }));
    const summary = [`added ${formatCount(added, 'item')}`, ...this.#describeExisting(items)];
    const lines = [summary.join('; '), ...this.#describeRefused(), ...this.#describeLeft(left)];
    const data = { added, existed, refused, left, items: rows };
    return { exit: refused + left === 0 ? EXIT.fine : EXIT.finding, data, rows, lines };
  }

  #describeExisting(items: readonly FileItem[]): readonly string[] {
    const existing = items.filter((item) => this.#outcomes.get(item) === 'existed');
    if (existing.length === 0) return [];
    const way = existing.some(({ isNamed }) => isNamed) ? 'other ids' : 'a new --key NAME';
    const count = formatCount(existing.length, 'was', 'were');
    return [`${count} added before (to add the same work again, use ${way})`];
  }

  #describeRefused(): readonly string[] {
    const { count, lines } = this.#faults;
    return count === 0
      ? []
      : [`${formatCount(count, 'item was', 'items were')} refused:`, ...lines];
  }

  #describeLeft(left: number): readonly string[] {
    if (this.#fullQueue === undefined) return [];
    const { row, detail } = this.#fullQueue;
    return [
      `${this.#faults.file}:${row.line}: ${detail}`,
      `${formatCount(left, 'item is', 'items are')} left; when there is room, ${REPEAT}`,
    ];
  }
}
