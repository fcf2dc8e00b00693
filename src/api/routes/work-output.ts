/**
 * `GET /v1/work/{work_id}/output` reads the output of an attempt from the worker that ran it.
 *
 * ```
 *  find the attempt ─┬─ not begun ──────────────▶ wait for the item to change ─┐
 *     ▲              └─ ask its worker ─┬─ text, or the end ─▶ respond         │
 *     │                                 ├─ nothing new, or a worker that is ───┤
 *     │                                 │  about to reconnect                  │
 *     └─────────────────────────────────┴─ else ─▶ `output-unavailable`  ◀─────┘ until `wait` has passed
 * ```
 */
import type { Milliseconds } from '../../base/time.ts';
import { WORK } from '../../projections/work-queue/items/work-table.ts';
import { type Endpoint, ok, refusal, type Reply } from '../endpoint/endpoint.ts';
import { STOPPING } from '../endpoint/call-router.ts';
import { COUNT, INDEX, WAIT } from '../endpoint/fields.ts';
import { longQuery, notApplied, type ReadRequest } from '../endpoint/query.ts';
import { type OutputAnswer, WorkOutput } from '../responses/output.ts';
import type { WaitResult } from '../state/applied-index.ts';
import type { Relayed } from '../state/live-work.ts';
import { problem } from '../wire/problem.ts';
import { afterAttempt, causeOf, outputProblem, TRIMMED } from './output-problems.ts';
import { type Attempt, type Claim, findAttempt } from './work-attempts.ts';
import { WORK_ID } from '../../projections/work-queue/items/work-item.ts';

/** The longest time for which a worker holds a request. It bounds what a reader that has left still costs. */
const HOLD_MS: Milliseconds = 10_000;
/** How long a worker may take to move to another node, or to start a command that it has claimed. */
const PATIENCE_MS: Milliseconds = 2_500;
const RETRY_MS: Milliseconds = 250;

const PARAMS = { work_id: WORK_ID };

const QUERY = {
  attempt: COUNT.optional().describe(
    'The attempt, from 1. Each claim of the item counts, also after a release or a retry. Default: the newest.',
  ),
  offset: INDEX.default(0).describe('The first byte; `next.offset` of the response before.'),
  tail: INDEX.optional().describe('Start this many lines before the end, instead of at `offset`.'),
  wait: WAIT.describe(
    'The longest time to wait for text, or for the attempt to begin, such as 30s.',
  ),
};

type Asked = ReadRequest<typeof PARAMS, typeof QUERY>;

interface Step {
  readonly reply: Reply;
  /** If set, the reply is sent only when the time `until` has come. Before that, the read is repeated after `pause`. */
  readonly retry?: { readonly until: Milliseconds; readonly pause: Milliseconds };
}

const CROWDED = problem(
  'backpressure',
  'too many requests for output wait for workers; try again later',
);

class OutputReader {
  readonly #asked: Asked;
  readonly #gone: AbortSignal;
  readonly #until: Milliseconds;
  #attempt: number | undefined;
  #offset: number;
  #tail: number | undefined;
  #patientUntil: Milliseconds | undefined;

  constructor(asked: Asked) {
    this.#asked = asked;
    this.#gone = asked.incoming.gone();
    this.#until = this.#now + asked.query.wait;
    this.#attempt = asked.query.attempt;
    this.#offset = asked.query.offset;
    this.#tail = asked.query.tail;
  }

  get #now(): Milliseconds {
    return this.#asked.serving.node.clock.monotonic();
  }

  async read(): Promise<Reply> {
    for (;;) {
      const seen = this.#revision();
      const reply = await this.#conclude(await this.#look(), seen);
      if (reply !== undefined) return reply;
    }
  }

  /** Resolves with the reply to send, or with undefined when it is time to look again. */
  async #conclude({ reply, retry }: Step, seen: unknown): Promise<Reply | undefined> {
    if (this.#asked.serving.node.isStopping) return refusal(STOPPING);
    if (retry === undefined || this.#hasPassed(retry.until)) return reply;
    return refusalOf(
      await this.#waitForChange(seen, Math.min(retry.until, this.#now + retry.pause)),
    );
  }

  #hasPassed(until: Milliseconds): boolean {
    return this.#now >= until || this.#gone.aborted;
  }

  #revision(): unknown {
    const { group, params } = this.#asked;
    return group.machine.tables.of(WORK).get(params.work_id)?.changed_index;
  }

  async #waitForChange(seen: unknown, until: Milliseconds): Promise<WaitResult> {
    const { serving, group } = this.#asked;
    let waited: WaitResult = 'reached';
    while (waited === 'reached' && this.#revision() === seen) {
      const wait = { index: group.machine.position.index + 1, within: until - this.#now };
      waited = await serving.applied(group).waitFor({ ...wait, signal: this.#gone });
    }
    return waited;
  }

  async #look(): Promise<Step> {
    const { group, params } = this.#asked;
    const query = { group, ...params, attempt: this.#attempt, signal: this.#gone };
    const found = await findAttempt(query);
    if (found === undefined) return { reply: noSuchWork(params.work_id) };
    this.#attempt = found.attempt;
    if (found.attempt > found.attempts) return this.#notBegun(found);
    if (found.claim === undefined) return { reply: refusal(outputProblem(found, TRIMMED)) };
    return this.#ask(found, found.claim);
  }

  #notBegun(found: Attempt): Step {
    // Whatever the attempt prints from now on is new to the reader.
    this.#tail = undefined;
    const next = found.isOver ? null : { attempt: found.attempt, offset: 0 };
    const reply = pageOf(found, { text: '', skipped: 0, size: 0, next });
    return found.isOver ? { reply } : { reply, retry: { until: this.#until, pause: Infinity } };
  }

  async #ask(found: Attempt, { node_id, token }: Claim): Promise<Step> {
    const { work_id, added_at } = found;
    const wait_ms = Math.ceil(Math.max(0, Math.min(HOLD_MS, this.#until - this.#now)));
    const read = { work_id, added_at, token, offset: this.#offset, tail: this.#tail, wait_ms };
    const answer = await this.#asked.serving.live.read(node_id, read);
    if (answer.kind === 'output') return this.#page(found, answer);
    return answer.kind === 'crowded' ? { reply: refusal(CROWDED) } : this.#failure(found, answer);
  }

  #page(found: Attempt, answer: OutputAnswer): Step {
    const { text, offset, size, is_writing } = answer;
    const skipped = this.#tail === undefined ? Math.max(0, offset - this.#offset) : 0;
    const next = nextAfter(found, answer);
    const reply = pageOf(found, { text, skipped, size, next });
    [this.#offset, this.#tail, this.#patientUntil] = [offset, undefined, undefined];
    if (!isEmpty({ text, skipped, next }, found)) return { reply };
    return { reply, retry: { until: this.#until, pause: Number(!is_writing) * RETRY_MS } };
  }

  #failure(found: Attempt, answer: Relayed): Step {
    const reply = refusal(outputProblem(found, causeOf(this.#asked.group, found, answer)));
    if (!mayPass(found, answer, this.#asked)) return { reply };
    this.#patientUntil ??= this.#now + PATIENCE_MS;
    return { reply, retry: { until: this.#patientUntil, pause: RETRY_MS } };
  }
}

function refusalOf(waited: WaitResult): Reply | undefined {
  if (waited === 'reached' || waited === 'late') return undefined;
  return refusal(notApplied(waited, 'the next entry'));
}

/** Reports whether a failure may be over in a moment. */
function mayPass(found: Attempt, answer: Relayed, { group }: Asked): boolean {
  if (answer.kind === 'unknown') return found.isRunning;
  return answer.kind !== 'silent' && causeOf(group, found, answer)[0] === 'offline';
}

function nextAfter(found: Attempt, { text, offset, size, is_writing }: OutputAnswer) {
  const end = offset + Buffer.byteLength(text);
  const goesOn = end < size || is_writing || found.isRunning;
  return goesOn ? { attempt: found.attempt, offset: end } : afterAttempt(found);
}

type Page = Pick<WorkOutput, 'text' | 'skipped' | 'size' | 'next'>;

function isEmpty({ text, skipped, next }: Omit<Page, 'size'>, { attempt }: Attempt): boolean {
  return text === '' && skipped === 0 && next?.attempt === attempt;
}

function pageOf({ work_id, status, attempts, attempt, claim }: Attempt, page: Page): Reply {
  const node_id = claim?.node_id ?? null;
  return ok({ work_id, status, attempts, attempt, node_id, ...page } satisfies WorkOutput);
}

/** The member `work_id` tells this problem from that of an older node, which lacks the route. */
function noSuchWork(work_id: string): Reply {
  const detail = `there is no work with the id ${work_id}; check the id, or list those that exist`;
  return refusal(problem('not-found', detail, { work_id }));
}

export const WORK_OUTPUT: Endpoint = longQuery({
  path: '/v1/work/{work_id}/output',
  operation: 'getWorkOutput',
  summary:
    'Read the output of an attempt from its worker. To follow it, pass `next` back with `wait`.',
  response: WorkOutput,
  params: PARAMS,
  query: QUERY,
  consistency: 'linearizable',
  problems: ['not-found', 'output-unavailable', 'backpressure'],
  reply: (asked) => new OutputReader(asked).read(),
});
