/** Finds the log and the index that a read of the past refers to, at a running node or in a stopped node's directory. */
import type { Group } from '../../protocols/group/group.ts';
import { type PastLog, pastLogOf, tooOld } from '../past/past-log.ts';
import type { PastRead, PastReader } from '../past/past-reader.ts';
import type { Errand, ViewDriver } from '../past/view-driver.ts';
import { type AnsweringNode, PastError, type ViewPosition } from '../past/view-port.ts';
import { historyHeader } from '../wire/history.ts';
import { problem, type ProblemCode, validationProblem } from '../wire/problem.ts';
import { type EndpointRequest, refusal, type Reply, type RequestContext } from './endpoint.ts';
import { unknownGroup, waitUntilFresh } from './query.ts';
import { type PastTime, resolveTime } from './time-field.ts';

/** How far a time may lie ahead of the node's clock, because the caller's clock may differ. */
const SKEW_MS = 60_000;

export const PAST_PROBLEMS: readonly ProblemCode[] = [
  'compacted',
  'past-not-ready',
  'past-unavailable',
  'backpressure',
];

/** A state as the caller names it. Without index and time, it is the newest. */
export interface Instant {
  /** The query parameter of the index. That of the time ends in `_time`. */
  readonly name: string;
  readonly index: number | undefined;
  readonly time: number | undefined;
}

export function instantOf(
  { now }: PastSource,
  name: string,
  index?: number,
  time?: PastTime,
): Instant {
  return { name, index, time: time && Math.floor(resolveTime(time, now)) };
}

/** The query parameters that all reads of the past have. */
export interface PastQuery {
  readonly group?: string | undefined;
  readonly consistency?: 'linearizable' | 'local' | undefined;
  readonly min_index?: number | undefined;
  readonly timeout: number;
}

export interface OpenedLog {
  readonly log: PastLog;
  /** Headers that describe the log. */
  readonly headers: Reply['headers'];
}

export interface PastSource {
  readonly reader: PastReader;
  readonly node: AnsweringNode;
  /** The wall clock. */
  readonly now: number;
  /**
   * Returns the log of a group once it has reached the instants.
   * @throws PastError
   */
  open(query: PastQuery, instants: readonly Instant[]): Promise<OpenedLog>;
}

/** Serves a read of the past. */
export type PastHandler = (source: PastSource, incoming: EndpointRequest) => Promise<Reply>;

const TURNED_OFF = problem(
  'past-unavailable',
  'reading the past is turned off at this node; set PAST_MEMORY above 0, or ask another node',
);

/** Runs a handler at a running node. */
export async function serveAtNode(
  handler: PastHandler,
  serving: RequestContext,
  incoming: EndpointRequest,
): Promise<Reply> {
  const { past: reader, nodeId, main, clock } = serving.node;
  if (reader === undefined) return refusal(TURNED_OFF);
  const source: PastSource = {
    reader,
    node: { nodeId, leader: main.leader, members: main.members() },
    now: clock.now(),
    open: (query, instants) => openAtNode({ serving, incoming }, query, instants),
  };
  return handler(source, incoming).catch(refusePastError);
}

export function refusePastError(error: unknown): Reply {
  if (error instanceof PastError) return refusal(error.problem);
  throw error;
}

async function openAtNode(
  read: Parameters<typeof waitUntilFresh>[2],
  { group: name = 'main', ...query }: PastQuery,
  instants: readonly Instant[],
): Promise<OpenedLog> {
  const { node } = read.serving;
  const group = await node.wake(name);
  if (group === undefined) throw new PastError(unknownGroup(name));
  // What a node has applied never changes, so it needs no leader to answer for it.
  const isSettled = instants.every((instant) => hasPassed(group, instant));
  await waitOrThrow(group, isSettled ? { ...query, consistency: 'local' } : query, read);
  return { log: pastLogOf(group, node.log), headers: historyHeader(group) };
}

async function waitOrThrow(
  group: Group,
  { min_index = 0, consistency = 'linearizable', timeout }: PastQuery,
  read: Parameters<typeof waitUntilFresh>[2],
): Promise<void> {
  const stale = await waitUntilFresh(group, { consistency, min_index, timeout }, read);
  if (stale !== undefined) throw new PastError(stale);
}

function hasPassed({ machine: { position } }: Group, { index, time }: Instant): boolean {
  if (index !== undefined) return index <= position.index;
  return time !== undefined && time < position.at;
}

/** @throws PastError if the caller named the instant twice, or if it lies in the future. */
export async function indexOf(source: PastSource, log: PastLog, instant: Instant): Promise<number> {
  const { last } = log.bounds();
  const { name, index = last, time } = instant;
  if (time !== undefined) return indexOfTime(source, log, { ...instant, time });
  if (index <= last) return index;
  const detail = `there is no such entry yet; the newest here is ${last}`;
  throw invalid(name, { code: 'too-big', detail, value: index });
}

function indexOfTime(
  { now }: PastSource,
  log: PastLog,
  { name, index, time }: Instant & { readonly time: number },
): Promise<number> {
  const detail = `${name} and ${name}_time exclude each other; send one of them`;
  if (index !== undefined) throw invalid(`${name}_time`, { code: 'contradiction', detail });
  if (time <= now + SKEW_MS) return log.indexAt(time);
  const future = `it lies in the future; the time here is ${new Date(now).toISOString()}`;
  throw invalid(`${name}_time`, { code: 'too-big', detail: future, value: time });
}

export function invalid(
  parameter: string,
  fault: { readonly code: string; readonly detail: string; readonly value?: unknown },
): PastError {
  return new PastError(validationProblem([{ pointer: `/query/${parameter}`, ...fault }]));
}

/**
 * Checks a state that was found by its time. The oldest kept state is also found for earlier times.
 * @throws PastError if the state is later than the time.
 */
export async function assertNotLater(
  log: PastLog,
  { at }: ViewPosition,
  { time = at }: Instant,
): Promise<void> {
  if (at > time) throw new PastError(await tooOld(log));
}

interface QueuedRead {
  readonly log: PastLog;
  readonly incoming: EndpointRequest;
  readonly timeout: number;
  /** What the reply depends on besides the log, the path and the query. */
  readonly variant?: unknown;
}

/** Queues a read for the view, and waits for its reply. */
export async function awaitView(
  { reader }: PastSource,
  { log, incoming, timeout, variant }: QueuedRead,
  run: (driver: ViewDriver, errand: Errand) => Promise<Reply>,
): Promise<Reply> {
  // A retry may have another timeout.
  const { timeout: _timeout, ...query } = incoming.query as Readonly<Record<string, unknown>>;
  const key = JSON.stringify([log.id, incoming.path.split('?', 1), query, variant]);
  const read: PastRead<Reply> = { log, key, run };
  const result = await reader.read(read, { timeout, gone: incoming.gone() });
  return result.kind === 'answer' ? result.answer : refusal(result.problem);
}
