/** Implements the `quorate work …` commands. */
import type { WorkListing } from '../../client/calls/work-bulk.ts';
import {
  type ClaimedWork,
  type ListOptions,
  QuorateError,
  type WorkItem,
  type WriteOptions,
  type Written,
} from '../../client/client.ts';
import type { WorkExplanation } from '../../projections/why/explanation.ts';
import type { JsonObject } from '../terminal/arguments.ts';
import { CommandError, EXIT } from '../terminal/exit.ts';
import { formatColumns, formatDuration, formatRelativeTime } from '../terminal/layout.ts';
import type { Report } from '../terminal/report.ts';
import { escapeControls } from '../../base/terminal-text.ts';
import type { Service } from '../terminal/connection.ts';
import { formatFields } from '../terminal/listing.ts';
import type { WatchableList } from '../terminal/watchable-list.ts';
import { factText, writeCall, type WriteFlags, writeReport } from '../terminal/write-options.ts';
import type { ResourceFlags } from './resource-options.ts';
import { type BulkFlags, changeInBulk, namesOne } from './work-bulk.ts';
import { type FilterFlags, selectionOf } from './work-filters.ts';
import { errorFacts, formatProgress, progressFacts } from './work-progress.ts';

export interface ClaimFlags extends ResourceFlags, WriteFlags {
  readonly as: string;
  readonly queue?: readonly string[];
  readonly type?: readonly string[];
  readonly max?: number;
  readonly lease?: number;
  readonly wait?: number;
}

export async function claimWork(
  service: Service,
  claiming: ClaimFlags,
  id?: string,
): Promise<Report> {
  const { as: node_id, lease, wait } = claiming;
  const request = {
    node_id,
    filter: filterOf(claiming),
    ...(id !== undefined && { work_id: id }),
    ...(lease !== undefined && { lease_seconds: lease }),
    ...(wait !== undefined && { wait_seconds: wait }),
  };
  const claimed = await service.client.work.claim(request, writeCall(service, claiming));
  return claimReport(service, claimed);
}

function filterOf({ queue, type, max, gpu, capabilities, ...resources }: ClaimFlags) {
  return {
    queues: queue,
    work_types: type && [...type],
    capabilities,
    max,
    gpu,
    resources: freeOf(resources),
  };
}

/**
 * Returns the claimer's free CPU and memory, or undefined if neither is given. In that case, the service offers only
 * items that require neither.
 */
function freeOf({ cpus = 0, memory = 0 }: ResourceFlags) {
  return cpus + memory === 0 ? undefined : { cpu_milli: cpus, memory_mib: memory };
}

/** Builds the report of a claim. The exit code is 1 if no item was claimed. */
function claimReport({ screen, now }: Service, claimed: readonly ClaimedWork[]): Report {
  const none = 'there is no work for this claim';
  const titles = ['WORK', 'FENCING TOKEN', 'TYPE', 'ATTEMPT', 'LEASE ENDS'];
  const rows = claimed.map((item) => [
    item.work_id,
    String(item.token),
    item.work_type,
    `${item.attempt} of ${item.max_attempts}`,
    formatRelativeTime(item.deadline_at, now),
  ]);
  const head = titles.map((title) => screen.paint('dim', title));
  const isEmpty = claimed.length === 0;
  return {
    exit: isEmpty ? EXIT.finding : EXIT.fine,
    data: claimed,
    rows: claimed,
    lines: isEmpty ? [none] : formatColumns([head, ...rows]),
  };
}

export async function completeWork(
  service: Service,
  { result, ...writing }: WriteFlags & { readonly result?: JsonObject },
  work_id: string,
  token: number,
): Promise<Report> {
  const held = { work_id, token, ...(result !== undefined && { result }) };
  const data = await service.client.work.complete(held, writeCall(service, writing));
  return writeReport(data, `${work_id} is completed`);
}

export interface FailFlags extends WriteFlags {
  readonly error?: string;
  readonly retry: boolean;
  readonly delay?: number;
}

export async function failWork(
  service: Service,
  { error, retry, delay, ...writing }: FailFlags,
  work_id: string,
  token: number,
): Promise<Report> {
  const failure = {
    work_id,
    token,
    retryable: retry,
    ...(error !== undefined && { error }),
    ...(delay !== undefined && { delay_seconds: delay }),
  };
  const data = await service.client.work.fail(failure, writeCall(service, writing));
  return writeReport(data, `${work_id} failed; it is ${factText(data, 'status') ?? 'over'} now`);
}

export async function cancelWork(
  service: Service,
  { reason, ...flags }: BulkFlags & { readonly reason?: string },
  work_id: string | undefined,
): Promise<Report> {
  const { work } = service.client;
  if (!namesOne(flags, work_id))
    return changeInBulk(service, flags, {
      verb: 'cancel',
      done: 'cancelled',
      run: (which, options) => work.cancelAll(which, { ...options, reason }),
    });
  const data = await work.cancel(work_id, reason, singleCall(service, flags));
  return singleReport(data, `cancel ${work_id}`, `${work_id} ${cancellationOf(data)}`);
}

function singleCall(service: Service, flags: BulkFlags): WriteOptions {
  return { ...writeCall(service, flags), dryRun: flags.dryRun };
}

function singleReport(data: Written, act: string, done: string): Report {
  return writeReport(data, data.dry_run === true ? `would ${act}` : done);
}

function cancellationOf(data: Written): string {
  return CANCELLED[factText(data, 'type') ?? ''] ?? CANCELLED_BEFORE;
}

const CANCELLED: Readonly<Record<string, string>> = {
  work_cancelled: 'is cancelled',
  work_cancel_requested: 'is being worked on; its holder is told to stop',
};
const CANCELLED_BEFORE = 'was cancelled before';

export async function retryWork(
  service: Service,
  { notOn, ...flags }: BulkFlags & { readonly notOn?: readonly string[] },
  work_id: string | undefined,
): Promise<Report> {
  const { work } = service.client;
  const changes = notOn === undefined ? {} : { excluded_nodes: notOn };
  if (!namesOne(flags, work_id))
    return changeInBulk(service, flags, {
      verb: 'retry',
      done: 'retried',
      run: (which, options) => work.retryAll(which, { ...options, ...changes }),
    });
  const data = await work.retry(work_id, changes, singleCall(service, flags));
  const status = factText(data, 'status') ?? 'offered';
  return singleReport(data, `retry ${work_id}`, `${work_id} is ${status} again`);
}

export interface WorkListFlags extends FilterFlags {
  readonly newest?: true;
}

export function listWork(service: Service, flags: WorkListFlags): WatchableList<WorkItem> {
  return {
    each: (options) => eachItem(service, flags, options),
    watch: (options) => service.client.work.watch(selectionOf(flags), options),
    none: 'there is no such work',
    unlogged: ['PROGRESS'],
    titles: [
      'WORK',
      'STATUS',
      'QUEUE',
      'TYPE',
      'PRIORITY',
      'ATTEMPTS',
      'NODE',
      'ADDED',
      'PROGRESS',
    ],
    alignments: ['left', 'left', 'left', 'left', 'right', 'right'],
    row: (item) => [
      item.work_id,
      item.status,
      item.queue,
      item.work_type,
      String(item.priority),
      `${item.attempts} of ${item.max_attempts}`,
      item.claimed_by ?? '-',
      formatRelativeTime(item.added_at, service.now),
      formatProgress(item),
    ],
  };
}

async function* eachItem(
  service: Service,
  flags: WorkListFlags,
  options: ListOptions,
): AsyncGenerator<WorkItem> {
  const which = listingOf(flags);
  const each = (listing: WorkListing) => service.client.work.each(listing, options);
  try {
    yield* each(which);
  } catch (error) {
    if (!takesOneStatus(error)) throw error;
    for (const status of new Set(which.status)) yield* each({ ...which, status });
  }
}

function listingOf(flags: WorkListFlags) {
  return { ...selectionOf(flags), order: flags.newest && ('newest' as const) };
}

/** Nodes of older releases refuse a list of statuses. */
function takesOneStatus(error: unknown): boolean {
  return (
    error instanceof QuorateError && error.faults.some(({ pointer }) => pointer === '/query/status')
  );
}

function noSuchWork(work_id: string): CommandError {
  const id = escapeControls(work_id);
  return new CommandError(
    EXIT.finding,
    `there is no work "${id}"; \`quorate work list\` shows those that exist, and \`quorate why work ${id}\` whether there was one`,
  );
}

export async function showWork(service: Service, _: unknown, work_id: string): Promise<Report> {
  const item = await service.client.work.get(work_id, service.call);
  if (item === undefined) throw noSuchWork(work_id);
  const facts = factsOf(item, service.now).toSpliced(2, 0, ...(await waitFactsOf(service, item)));
  return { exit: EXIT.fine, data: item, lines: formatFields(service.screen, facts) };
}

/** Returns the first reason why an item waits. Nodes of older releases give none. */
async function waitFactsOf({ client, call }: Service, item: WorkItem): Promise<readonly Fact[]> {
  if (!['pending', 'scheduled'].includes(item.status)) return [];
  const { reasons } = {
    reasons: [],
    ...(await client.work.explain(item.work_id, call).catch(ignoreForbidden)),
  };
  const more = `\`quorate work explain ${item.work_id}\` shows ${reasons.length - 1} more`;
  return [...reasons.slice(0, 1).flatMap(reasonFacts), ['', reasons.length > 1 ? more : undefined]];
}

/** The token of a machine may read an item that it held, but not the explanation, which names other machines. */
function ignoreForbidden(error: unknown): undefined {
  if (!(error instanceof QuorateError) || error.code !== 'forbidden') throw error;
}

function reasonFacts({ detail, remedy }: WorkExplanation['reasons'][number]): readonly Fact[] {
  return [
    ['why it waits', detail],
    ['remedy', remedy],
  ];
}

export async function explainWork(service: Service, _: unknown, work_id: string): Promise<Report> {
  const data = await service.client.work.explain(work_id, service.call);
  if (data === undefined) throw noSuchWork(work_id);
  const head = data.reasons.length === 0 ? data.summary : `${work_id} is ${data.status}, because:`;
  const reasons = data.reasons.flatMap(({ detail, remedy }) => [
    `- ${escapeControls(detail)}`,
    service.screen.paint('dim', `  ${escapeControls(remedy)}`),
  ]);
  return { exit: EXIT.fine, data, rows: data.reasons, lines: [escapeControls(head), ...reasons] };
}

type Fact = readonly [label: string, value: string | undefined];

function factsOf(item: WorkItem, now: number): readonly Fact[] {
  return [
    ['work', item.work_id],
    ['status', item.status],
    ['queue', `${item.queue}, priority ${item.priority}`],
    ['type', item.work_type],
    ['attempts', `${item.attempts} of ${item.max_attempts}${formatTimeout(item)}`],
    ['added', formatRelativeTime(item.added_at, now)],
    ['not before', momentOf(item.not_before, now)],
    ['waits for', item.waiting_on.join(', ')],
    ['reserved', item.reserved_by && `${item.reserved_by} keeps freed resources for it`],
    ['requires', formatRequirements(item.requires)],
    ['only on', item.target_node ?? undefined],
    ['not on', item.excluded_nodes.join(', ')],
    ...outcomeFacts(item, now),
  ];
}

/** Formats the item's timeout. A value of 0 means no timeout. */
function formatTimeout({ timeout_seconds: limit }: WorkItem): string {
  return limit === 0 ? '' : `, each up to ${formatDuration(limit * 1000)}`;
}

function outcomeFacts(item: WorkItem, now: number): readonly Fact[] {
  return [
    ['node', item.claimed_by ?? undefined],
    ...progressFacts(item, now),
    ['fencing token', item.token?.toString()],
    ['lease ends', momentOf(item.deadline_at, now)],
    ['ended', momentOf(item.ended_at, now)],
    ...errorFacts(item.error),
    ['config', formatObject(item.config)],
    ['result', formatObject(item.result)],
  ];
}

function momentOf(at: number | null, now: number): string | undefined {
  return at === null ? undefined : `${new Date(at).toISOString()} (${formatRelativeTime(at, now)})`;
}

function formatObject(value: object | null): string | undefined {
  return value === null || Object.keys(value).length === 0 ? undefined : JSON.stringify(value);
}

export function formatRequirements(requires: WorkItem['requires']): string {
  return Object.entries(requires)
    .map(([name, amount]) => [name, amount.toString()] as const)
    .filter(([, amount]) => amount !== '0' && amount !== '')
    .map(([name, amount]) => `${name} ${amount}`)
    .join(', ');
}
