/**
 * `POST /v1/work/wait` is a read that is parked until its items have a verdict. It is a POST because of the length of
 * the list, and writes no entry.
 *
 * ```
 *  linearizable ─▶ judge ─▶ all have a verdict, or the time is up ─▶ response
 *                    ▲  └─▶ park ─▶ the last item ends, a dependency fails, or a timer ─┐
 *                    └──────────────────────────────────────────────────────────────────┘
 * ```
 */
import { z } from 'zod';
import type { Milliseconds } from '../../base/time.ts';
import { IDENTIFIER } from '../../projections/state-machine/fields.ts';
import { Verdicts, WorkVerdict } from '../../projections/work-queue/items/verdicts.ts';
import { BATCH_MAX } from '../../projections/work-queue/items/work-item.ts';
import {
  content,
  type Endpoint,
  type EndpointRequest,
  JSON_TYPE,
  refusal,
  type Reply,
  type RequestContext,
} from '../endpoint/endpoint.ts';
import { READ, WAIT_MS_MAX } from '../endpoint/fields.ts';
import { ITEMS_BYTES_MAX } from '../endpoint/list.ts';
import { notApplied, waitUntilFresh } from '../endpoint/query.ts';
import { combineParts, readBody, readPart } from '../endpoint/request.ts';
import type { WaitResult } from '../state/applied-index.ts';
import { watchWork } from '../state/work-watchers.ts';

/** How long failures of dependencies are gathered before the items are judged again. */
const DOUBT_MS: Milliseconds = 250;
/** The estimated memory of one id of a parked request: raw, parsed and watched. */
const ID_BYTES = 500;

const SECONDS = z
  .number()
  .min(0)
  .max(WAIT_MS_MAX / 1000);
const OPTIONS = z.strictObject({ timeout: READ.timeout });
const BODY = z.strictObject({
  work_ids: z.array(IDENTIFIER).min(1).max(BATCH_MAX).describe('The items to wait for.'),
  wait_seconds: SECONDS.default(30).describe(
    'The longest time to wait until every item has a verdict.',
  ),
  changed_after: z
    .int()
    .min(0)
    .optional()
    .describe(
      'Also answer when one item has a verdict or a higher `changed_index`. Send the highest one of the last answer to follow the progress.',
    ),
  gather_seconds: SECONDS.default(0).describe(
    'With `changed_after`: how long to gather further changes after the first.',
  ),
});
type WaitRequest = z.output<typeof BODY>;

const WorkVerdicts = z
  .object({
    items: z
      .array(WorkVerdict)
      .describe(
        'The items in the order of the request. Those whose results do not fit into 4 MiB are left out; ask for them again.',
      ),
  })
  .meta({ id: 'WorkVerdicts', description: 'How the items stand at the end of a wait.' });

async function wait(serving: RequestContext, incoming: EndpointRequest): Promise<Reply> {
  const request = combineParts({
    query: readPart('query', OPTIONS, incoming),
    body: readBody(BODY, incoming.body),
  });
  if (request.kind === 'problem') return refusal(request.problem);
  const { body, query } = request.values;
  const { main } = serving.node;
  // A node that lags would take an item that was just added for unknown.
  const freshness = { consistency: 'linearizable', timeout: query.timeout } as const;
  const stale = await waitUntilFresh(main, freshness, { serving, incoming });
  if (stale !== undefined) return refusal(stale);
  return new WorkWait(serving, body, incoming.gone()).run();
}

class WorkWait {
  readonly #serving: RequestContext;
  readonly #request: WaitRequest;
  readonly #gone: AbortSignal;
  /** The time of the response if items are still under way, on the monotonic clock. */
  #until: Milliseconds;

  constructor(serving: RequestContext, request: WaitRequest, gone: AbortSignal) {
    this.#serving = serving;
    this.#request = request;
    this.#gone = gone;
    this.#until = this.#now + request.wait_seconds * 1000;
  }

  async run(): Promise<Reply> {
    for (let open = this.#judge(); this.#goesOn(open); open = this.#judge()) {
      const waited = await this.#parkIfRoom(open);
      if (waited !== 'late' && waited !== 'reached')
        return refusal(notApplied(waited, 'the entry that ends the items'));
    }
    return replyOf(this.#verdicts());
  }

  get #now(): Milliseconds {
    return this.#serving.node.clock.monotonic();
  }

  #goesOn(open: ReadonlySet<string>): boolean {
    return open.size > 0 && this.#now < this.#until && !this.#gone.aborted;
  }

  /** Yields one verdict at a time, because each may hold a large result. */
  *#verdicts(): Generator<WorkVerdict> {
    const verdicts = new Verdicts(this.#serving.node.main.machine.tables);
    for (const work_id of new Set(this.#request.work_ids)) yield verdicts.of(work_id);
  }

  /** Returns the items that are under way. */
  #judge(): Set<string> {
    const open = new Set<string>();
    for (const item of this.#verdicts()) {
      if (item.verdict === null) open.add(item.work_id);
      if (isNews(item, this.#request)) this.#noteNews();
    }
    return open;
  }

  #noteNews(): void {
    const { changed_after, gather_seconds } = this.#request;
    if (changed_after !== undefined)
      this.#until = Math.min(this.#until, this.#now + gather_seconds * 1000);
  }

  /** Waits may use half of the memory for waiting reads, so that they never crowd out other reads. */
  async #parkIfRoom(open: Set<string>): Promise<WaitResult> {
    const { reads } = this.#serving.node.main.memory;
    if (reads.used > reads.limit / 2) return 'crowded';
    const bytes = this.#request.work_ids.length * ID_BYTES;
    reads.take(bytes);
    return this.#park(open).finally(() => reads.release(bytes));
  }

  /** Resolves when the items should be judged again. */
  async #park(open: Set<string>): Promise<WaitResult> {
    const { node, applied } = this.#serving;
    const woken = new AbortController();
    const wake = (): void => woken.abort();
    const timers: (() => void)[] = [];
    let isGathering = this.#request.changed_after === undefined;
    const unwatch = watchWork(node.main, {
      work_ids: [...open],
      onChange: (work_id, isOver) => {
        if (isOver) open.delete(work_id);
        if (open.size === 0) wake();
        if (isGathering) return;
        isGathering = true;
        this.#noteNews();
        timers.push(node.clock.after(this.#until - this.#now, wake));
      },
      onDoubt: () => void timers.push(node.clock.after(DOUBT_MS, wake)),
    });
    this.#gone.addEventListener('abort', wake);
    // No index ends this wait. It ends with the time, the signal, the node, or the contact with the majority.
    const within = this.#until - this.#now;
    const waited = await applied(node.main).waitFor({
      index: Infinity,
      within,
      signal: woken.signal,
    });
    this.#gone.removeEventListener('abort', wake);
    unwatch();
    for (const cancel of timers) cancel();
    return waited;
  }
}

function isNews(item: WorkVerdict, { changed_after = Infinity }: WaitRequest): boolean {
  return item.verdict !== null || item.changed_index > changed_after;
}

/** Leaves room for the items that are under way, which are small and always included. */
const VERDICTS_BYTES = ITEMS_BYTES_MAX - BATCH_MAX * 512;

/** The first verdict is included whatever its size. */
function fits(bytes: number, room: number): boolean {
  return bytes <= Math.max(room, 0) || room === VERDICTS_BYTES;
}

function replyOf(items: Iterable<WorkVerdict>): Reply {
  const texts: string[] = [];
  let room = VERDICTS_BYTES;
  for (const item of items) {
    const text = JSON.stringify(item);
    const bytes = item.verdict === null ? 0 : Buffer.byteLength(text) + 1;
    if (!fits(bytes, room)) continue;
    room -= bytes;
    texts.push(text);
  }
  return content(`{"items":[${texts.join(',')}]}`, { 'content-type': JSON_TYPE });
}

export const WAIT_FOR_WORK: Endpoint = {
  method: 'POST',
  path: '/v1/work/wait',
  operation: 'waitForWork',
  summary: 'Wait until up to 1 000 items have ended or cannot start. Writes nothing.',
  response: WorkVerdicts,
  role: 'reader',
  query: OPTIONS,
  body: BODY,
  problems: ['behind', 'no-leader', 'backpressure'],
  reply: wait,
};
