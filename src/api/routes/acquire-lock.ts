/**
 * `PUT /v1/locks/{name}` acquires a lock, and optionally waits in line for it.
 *
 * ```
 *  has a confirmed place? ─ no ─▶ join_lock_line
 *    ▲        │ yes                    │
 *    │        ▼                        │
 *    │   its turn? ◀───────────────────┘
 *    │        ├─ yes ─▶ acquire_lock, with the caller's idempotency key
 *    │        └─ no ──▶ sleep ─▶ the time is up ─▶ 409, without an entry
 *    └── its row changed ─┘
 * ```
 *
 * A request joins the line even if the lock looks free. This node may be behind, and a refusal would use up the
 * idempotency key before the wait has begun.
 */
import { z } from 'zod';
import type { Milliseconds } from '../../base/time.ts';
import {
  isHolder,
  LINES_SINCE,
  LOCK_WAITERS,
  type LockWaiter,
  type LockWaiterRow,
  offeredWaiter,
  waiterKey,
} from '../../projections/locks/lock-line.ts';
import { positionOf } from '../../projections/locks/lock-queries.ts';
import { LOCKS } from '../../projections/locks/lock-table.ts';
import { checkAcquirable } from '../../projections/locks/locks.ts';
import { type Refusal, refuse } from '../../projections/state-machine/outcome.ts';
import { rulesInForce } from '../../projections/state-machine/rules.ts';
import { tokenOf } from '../../projections/state-machine/token.ts';
import { NEEDS_RULES_3 } from '../../projections/work-queue/work-queue.ts';
import type { Group } from '../../protocols/group/group.ts';
import { actorOf } from '../access/roles.ts';
import { leaderOf } from '../admin/status.ts';
import { STOPPING } from '../endpoint/call-router.ts';
import {
  type Endpoint,
  type EndpointRequest,
  refusal,
  type Reply,
  type RequestContext,
} from '../endpoint/endpoint.ts';
import { WAIT_MS_MAX, WRITE, WRITE_HEADERS } from '../endpoint/fields.ts';
import type { WriteResult } from '../endpoint/proposal.ts';
import { now } from '../endpoint/query.ts';
import { explainRefusal } from '../endpoint/remedies.ts';
import { combineParts, objectIn, readBody, readPart } from '../endpoint/request.ts';
import {
  command,
  commandOf,
  proposeAndWait,
  replyTo,
  ruleOf,
  type Write,
} from '../endpoint/write.ts';
import { CUT_OFF } from '../state/group-contact.ts';
import {
  type Attendance,
  LINGER_MS,
  type LockWake,
  PARKED_LOCKS_MAX,
} from '../state/parked-locks.ts';
import { NO_LEADER } from '../wire/lost-majority.ts';
import { problem } from '../wire/problem.ts';

const AT_ONCE = command({
  method: 'PUT',
  path: '/v1/locks/{name}',
  type: 'acquire_lock',
  problems: ['already-claimed', 'conflict'],
});

const PARAMS = LOCKS.schema.pick({ name: true });
const OPTIONS = z.strictObject(WRITE);
const BODY = (AT_ONCE.body as z.ZodObject).extend({
  wait_seconds: z
    .number()
    .min(0)
    .max(WAIT_MS_MAX / 1000)
    .default(0)
    .describe(
      'Seconds to wait in line. To wait longer, ask again within a second; the owner keeps its place.',
    ),
});
const BODY_2 = BODY.extend({ wait_seconds: NEEDS_RULES_3 });

/** A place is confirmed when it has less time left than this, so that it outlasts the longest request. */
const CONFIRM_MS: Milliseconds = 2 * WAIT_MS_MAX;
/** How long a request that does not wait lets an offer play out. It covers a waiter that has just gone. */
const OFFER_MS: Milliseconds = 2 * LINGER_MS;

const CROWDED = problem(
  'backpressure',
  `too many requests wait for locks on this node; the limit is ${PARKED_LOCKS_MAX}, or less if memory is short; ask again later or ask another node`,
  { limit: PARKED_LOCKS_MAX },
);
const SUPERSEDED = problem(
  'conflict',
  'another request of this owner has acquired the lock; give each process an owner of its own',
);

function acquire(serving: RequestContext, incoming: EndpointRequest): Reply | Promise<Reply> {
  const { tables } = serving.node.main.machine;
  if (tables.of(LOCK_WAITERS).size === 0 && !asksToWait(incoming))
    return AT_ONCE.reply(serving, incoming);
  return acquireInOrder(serving, incoming);
}

function asksToWait({ body }: EndpointRequest): boolean {
  const sent = objectIn(body);
  return sent.kind === 'read' && ![undefined, 0].includes(sent.value['wait_seconds'] as number);
}

async function acquireInOrder(serving: RequestContext, incoming: EndpointRequest): Promise<Reply> {
  const hasLines = rulesInForce(serving.node.main.machine.tables) >= LINES_SINCE;
  const request = combineParts({
    params: readPart('params', PARAMS, incoming),
    query: readPart('query', OPTIONS, incoming),
    headers: readPart('headers', WRITE_HEADERS, incoming),
    body: readBody(hasLines ? BODY : BODY_2, incoming.body),
  });
  if (request.kind === 'problem') return refusal(request.problem);
  const { params, query: options, headers, body } = request.values;
  const waiter = { name: params.name, owner: String(body['owner']) };
  const operation = new LockRequest(serving, waiter, { headers, options, incoming });
  return operation.run(Number(body['wait_seconds']) * 1000);
}

type RequestParts = Pick<Write, 'headers' | 'options' | 'incoming'>;

class LockRequest {
  readonly #serving: RequestContext;
  readonly #main: Group;
  readonly #waiter: LockWaiter;
  readonly #parts: RequestParts;
  readonly #started: Milliseconds;
  readonly #gone: AbortSignal;

  constructor(serving: RequestContext, waiter: LockWaiter, parts: RequestParts) {
    this.#serving = serving;
    this.#main = serving.node.main;
    this.#waiter = waiter;
    this.#parts = parts;
    this.#started = serving.node.clock.monotonic();
    this.#gone = parts.incoming.gone();
  }

  async run(wait: Milliseconds): Promise<Reply> {
    if (this.#parts.options.dry_run || this.#isRetry()) return this.#acquire();
    return wait > 0 ? this.#attend(wait) : this.#acquireAfterOffer();
  }

  /** Lets a pending offer end first, so that the caller is not refused for a waiter that has gone. */
  async #acquireAfterOffer(): Promise<Reply> {
    const within = Math.min(OFFER_MS, this.#parts.options.timeout / 2);
    for (let first = this.#offeredRival(); first !== undefined; first = this.#offeredRival())
      if ((await this.#sleep(first, within)) !== 'changed') break;
    return this.#acquire();
  }

  #offeredRival(): LockWaiterRow | undefined {
    if (this.#serving.locks.isCrowded) return undefined;
    const first = offeredWaiter(this.#main.machine.tables, now(this.#main), this.#waiter.name);
    return first?.owner === this.#waiter.owner ? undefined : first;
  }

  async #attend(wait: Milliseconds): Promise<Reply> {
    const { locks } = this.#serving;
    if (locks.isCrowded) return refusal(CROWDED);
    return locks.attend(
      this.#waiter,
      (attendance) => this.#waitInLine(attendance, wait),
      (attendance) => this.#leave(attendance),
    );
  }

  async #waitInLine(attendance: Attendance, wait: Milliseconds): Promise<Reply> {
    // After a join by another node, that node would give up the place unless this node confirms it.
    const isAttended = this.#row?.confirmed_index === attendance.confirmed;
    let reply = isAttended ? undefined : await this.#join(attendance);
    while (reply === undefined) reply = await this.#advance(attendance, wait);
    return reply;
  }

  /** Takes the next step. Returns the reply if that step ends the request. */
  async #advance(attendance: Attendance, wait: Milliseconds): Promise<Reply | undefined> {
    const obstacle = this.#obstacle();
    if (this.#gone.aborted) return this.#refuse('late', obstacle);
    if (this.#isDecidable(obstacle)) return this.#acquire();
    return this.#isPlaceEnding() ? this.#join(attendance) : this.#awaitChange(wait);
  }

  #isDecidable(obstacle: Refusal | undefined): boolean {
    return obstacle === undefined || this.#isRetry();
  }

  async #awaitChange(wait: Milliseconds): Promise<Reply | undefined> {
    const wake = await this.#sleep(this.#waiter, wait);
    if (wake !== 'changed') return this.#refuse(wake, this.#obstacle());
    // Acquiring again would invalidate the token that the other request has received.
    return this.#isTakenByOwner() && !this.#isRetry() ? refusal(SUPERSEDED) : undefined;
  }

  #isTakenByOwner(): boolean {
    return isHolder(this.#main.machine.tables, now(this.#main), this.#waiter);
  }

  #isPlaceEnding(): boolean {
    const row = this.#row;
    return row === undefined || row.deadline_at - now(this.#main).now < CONFIRM_MS;
  }

  get #row(): LockWaiterRow | undefined {
    return this.#main.machine.tables.of(LOCK_WAITERS).get(waiterKey(this.#waiter));
  }

  #obstacle(): Refusal | undefined {
    return checkAcquirable(this.#main.machine.tables, now(this.#main), this.#waiter);
  }

  /** Reports whether the idempotency key already determines the outcome. */
  #isRetry(): boolean {
    const asked = commandOf({ ...this.#parts, rule: ACQUIRE, type: 'acquire_lock', data: {} });
    const actor = actorOf(this.#serving.caller);
    return this.#main.machine.recognise({ ...asked, actor }, this.#main.now()) !== undefined;
  }

  /** @param within counted from the start of the request */
  #sleep(waiter: LockWaiter, within: Milliseconds): Promise<LockWake> {
    const { node, locks } = this.#serving;
    const left = this.#started + within - node.clock.monotonic();
    return locks.sleep(waiter, left, this.#gone);
  }

  async #acquire(): Promise<Reply> {
    return AT_ONCE.reply(this.#serving, this.#parts.incoming);
  }

  /** Returns a reply only if the join has failed. */
  async #join(attendance: Attendance): Promise<Reply | undefined> {
    const result = await this.#propose('join_lock_line');
    if (result.kind === 'problem') return replyTo(result);
    attendance.confirmed = tokenOf(this.#main.machine.position.epoch, result.written.index);
    return undefined;
  }

  /** Gives up the place, unless another node has confirmed it since. If this fails, the place ends with its turn. */
  #leave({ confirmed }: Attendance): void {
    if (this.#row?.confirmed_index === confirmed && leaderOf(this.#main) !== undefined)
      this.#propose('leave_lock_line', confirmed).catch(() => undefined);
  }

  #propose(type: string, if_index?: number): Promise<WriteResult> {
    const { options, headers } = this.#parts;
    const asked = { type, data: { ...this.#waiter }, if_index, trace: headers.traceparent };
    return proposeAndWait(this.#serving, this.#main, asked, { rule: ruleOf(type), options });
  }

  #refuse(wake: Exclude<LockWake, 'changed'>, obstacle: Refusal = MISSED): Reply {
    if (wake !== 'late') return refusal(ENDED[wake]);
    // Without a leader, the lock may have been released in entries that this node lacks.
    if (leaderOf(this.#main) === undefined) return refusal(problem('no-leader', NO_LEADER));
    const position = positionOf(this.#main.machine.tables, this.#waiter);
    const detail = explainRefusal(obstacle, { ...this.#waiter });
    return refusal(problem(obstacle.code, detail, { ...obstacle.about, position }));
  }
}

const ACQUIRE = ruleOf('acquire_lock');
const ENDED = { stopped: STOPPING, 'cut-off': CUT_OFF } as const;
const MISSED = refuse('conflict', 'the wait ended just as the lock became free');

export const ACQUIRE_LOCK: Endpoint = {
  ...AT_ONCE,
  operation: 'acquireLock',
  summary:
    'Acquire a lock, or wait in line for it. An owner that acquires it again gets a new token.',
  body: BODY,
  reply: acquire,
};
