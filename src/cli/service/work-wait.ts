/** Declares and implements `quorate work wait`. */
import { text } from 'node:stream/consumers';
import type { Command } from 'commander';
import { formatCount, formatNumber } from '../../base/format.ts';
import { realClock } from '../../base/real-clock.ts';
import type { Milliseconds } from '../../base/time.ts';
import type { QuorateError } from '../../client/connection/errors.ts';
import type { WaitedItem } from '../../client/calls/work-wait.ts';
import { parseSeconds } from '../terminal/arguments.ts';
import { type CommandContext, type Service, setServiceAction } from '../terminal/connection.ts';
import { formatExamples } from '../terminal/declare.ts';
import { CommandError, EXIT, type Exit } from '../terminal/exit.ts';
import type { Report } from '../terminal/report.ts';
import { StatusLine } from '../terminal/status-line.ts';
import { escapeControls } from '../../base/terminal-text.ts';

export interface WaitFlags {
  /** In seconds. */
  readonly timeout?: number | undefined;
}

/** The number of unsuccessful items that are named in text. */
const NAMED_MAX = 20;
/** After this time without a claim, the reason is shown. */
const EXPLAIN_MS: Milliseconds = 5_000;
const ID = /^[\w.:-]{1,128}$/;

export function declareWait(work: Command, surroundings: CommandContext): void {
  const command = work
    .command('wait')
    .description('wait until items have ended; the exit code is 0 only if all are completed')
    .argument('<work-id...>', 'the items, or - to read their ids from stdin')
    .option('--timeout <duration>', 'give up after this time, with exit code 124', parseSeconds)
    .addHelpText(
      'after',
      formatExamples('quorate work wait w1 w2 --timeout 2h', 'quorate work wait - < ids.txt'),
    );
  setServiceAction(command, surroundings, async (service, flags: WaitFlags, words: string[]) =>
    waitForWork(service, flags, await readIds(words)),
  );
}

async function readIds(words: readonly string[]): Promise<readonly string[]> {
  // `\s` includes the byte order mark.
  const piped = words.includes('-') ? (await text(process.stdin)).split(/[\s,]+/) : [];
  const named = words.filter((word) => word !== '-').flatMap((word) => word.split(','));
  return checkIds([...named, ...piped.filter(Boolean)]);
}

/** An empty list must not pass for success, because it usually comes from a command that failed. */
function checkIds(ids: readonly string[]): readonly string[] {
  if (ids.length === 0)
    throw new CommandError(EXIT.usage, 'stdin has no ids; give one on each line');
  const wrong = ids.find((id) => !ID.test(id));
  if (wrong === undefined) return ids;
  throw new CommandError(
    EXIT.usage,
    `"${escapeControls(wrong.slice(0, 140))}" is not an id; an id has 1 to 128 letters, digits or . _ : -`,
  );
}

/** Waits for the items, and shows on stderr how they stand. */
export async function waitForWork(
  service: Service,
  { timeout }: WaitFlags,
  ids: readonly string[],
): Promise<Report> {
  const display = new WaitDisplay(service, new Set(ids).size);
  try {
    const data = await service.client.work.wait(ids, {
      signal: service.call.signal,
      timeoutMs: timeout === undefined ? undefined : timeout * 1000,
      onChange: (items) => display.update(items),
      onOutage: (error) => display.setOutage(error),
    });
    return { exit: exitOf(data.items), data, rows: data.items, lines: linesOf(data.items) };
  } finally {
    display.end();
  }
}

function isUnsuccessful({ verdict }: WaitedItem): boolean {
  return verdict !== null && verdict !== 'completed';
}

/** A failure outweighs a timeout, because more time would not bring success. */
function exitOf(items: readonly WaitedItem[]): Exit {
  if (items.some(isUnsuccessful)) return EXIT.finding;
  return items.some(({ verdict }) => verdict === null) ? EXIT.timeout : EXIT.fine;
}

function linesOf(items: readonly WaitedItem[]): readonly string[] {
  const open = items.filter(({ verdict }) => verdict === null);
  const lines =
    items.length === 1
      ? namedLines(items)
      : [...namedLines([...items.filter(isUnsuccessful), ...open]), summarize(items)];
  const timeUp = `the time is up; ${formatCount(open.length, 'item goes', 'items go')} on`;
  return (open.length > 0 ? [...lines, timeUp] : lines).map(escapeControls);
}

function namedLines(items: readonly WaitedItem[]): readonly string[] {
  const lines = items.slice(0, NAMED_MAX).flatMap((item) => [describe(item), ...detailsOf(item)]);
  const more = items.length - NAMED_MAX;
  return more > 0 ? [...lines, `and ${formatNumber(more)} more; -o ndjson lists all`] : lines;
}

function detailsOf({ result, error }: WaitedItem): readonly string[] {
  const said = Object.keys(result ?? {}).length > 0 ? JSON.stringify(result) : (error ?? '');
  return said
    .split(/\r?\n/)
    .filter(Boolean)
    .map((line) => `  ${line}`);
}

type Wording = (item: WaitedItem) => string;

const onMachine: Wording = ({ claimed_by }) => (claimed_by === null ? '' : ` on ${claimed_by}`);
const held: Wording = (item) => `is ${item.status}${onMachine(item)}, attempt ${item.attempts}`;
const waiting: Wording = ({ status, attempts }) =>
  attempts === 0 ? `is ${status}` : `is ${status} after ${formatCount(attempts, 'attempt')}`;

const WORDINGS: Readonly<Record<string, Wording>> = {
  scheduled: waiting,
  pending: waiting,
  claimed: held,
  running: held,
  failed: (item) => `has failed${onMachine(item)}`,
  dead: (item) => `is dead after ${formatCount(item.attempts, 'attempt')}${onMachine(item)}`,
  timeout: (item) => `has timed out${onMachine(item)}`,
  blocked: ({ work_id, blocked_by }) =>
    `cannot start: it depends on ${blocked_by}, which was not completed; \`quorate work explain ${work_id}\` shows what to do`,
  unknown: ({ work_id }) =>
    `does not exist; \`quorate why work ${work_id}\` shows whether it once did`,
  removed: ({ work_id }) =>
    `was removed without being completed; \`quorate why work ${work_id}\` shows how`,
};

function stateOf({ verdict, status }: WaitedItem): string {
  return String(verdict ?? status);
}

function describe(item: WaitedItem): string {
  const state = stateOf(item);
  return `${item.work_id} ${WORDINGS[state]?.(item) ?? `is ${state}`}`;
}

/** Formats the counts, such as `40 of 100 items completed; 2 dead, 50 pending, 8 running`. */
function summarize(items: readonly WaitedItem[]): string {
  const counts = new Map<string, number>();
  for (const state of items.map(stateOf)) counts.set(state, (counts.get(state) ?? 0) + 1);
  const done = `${formatNumber(counts.get('completed') ?? 0)} of ${formatCount(items.length, 'item')} completed`;
  counts.delete('completed');
  const others = [...counts.keys()]
    .sort()
    .map((state) => `${formatNumber(counts.get(state) as number)} ${state}`);
  return [done, others.join(', ')].filter(Boolean).join('; ');
}

/** Shows the counts, failures as soon as they happen, outages, and why nothing starts. */
class WaitDisplay {
  readonly #service: Service;
  readonly #count: number;
  readonly #items = new Map<string, WaitedItem>();
  readonly #line: StatusLine;
  readonly #ended = new AbortController();
  readonly #cancelExplaining: () => void;
  /** Failures that are not shown yet. Those at the end of the wait appear only in the result. */
  #failures: WaitedItem[] = [];
  #named = 0;
  #isOut = false;
  #text: string | undefined = '';

  constructor(service: Service, count: number) {
    this.#count = count;
    this.#service = service;
    this.#line = new StatusLine(service.screen, realClock, () => this.#refresh());
    // The explanation is a courtesy, so its failure does not end the wait.
    this.#cancelExplaining = realClock.after(
      EXPLAIN_MS,
      () => void this.#explain().catch(() => undefined),
    );
  }

  update(items: readonly WaitedItem[]): void {
    for (const item of items) this.#items.set(item.work_id, item);
    const failures = items.filter(isUnsuccessful).slice(0, NAMED_MAX - this.#named);
    this.#named += failures.length;
    this.#failures.push(...failures);
    this.#text = undefined;
  }

  setOutage(error: QuorateError | undefined): void {
    if (error === undefined) this.#line.note('a node answers again');
    else if (!this.#isOut) this.#line.note(`the wait goes on when a node answers: ${error.detail}`);
    this.#isOut = error !== undefined;
  }

  end(): void {
    this.#cancelExplaining();
    this.#ended.abort();
    this.#line.end();
  }

  #refresh(): string {
    for (const item of this.#failures.splice(0)) this.#line.note(describe(item));
    this.#text ??= headlineOf([...this.#items.values()], this.#count);
    return this.#isOut ? `no node answers; last seen: ${this.#text}` : this.#text;
  }

  async #explain(): Promise<void> {
    const open = [...this.#items.values()].filter(({ verdict }) => verdict === null);
    const [first] = open;
    if (first === undefined || open.some(({ claimed_by }) => claimed_by !== null)) return;
    const { work_id } = first;
    const { signal } = this.#ended;
    const { reasons } = {
      reasons: [],
      ...(await this.#service.client.work.explain(work_id, { signal })),
    };
    for (const { detail } of reasons.slice(0, 1)) this.#line.note(`${work_id} waits: ${detail}`);
  }
}

function headlineOf(items: readonly WaitedItem[], count: number): string {
  if (items.length < count)
    return `looked up ${formatNumber(items.length)} of ${formatCount(count, 'item')}`;
  return items.length === 1 ? describe(items[0] as WaitedItem) : summarize(items);
}
