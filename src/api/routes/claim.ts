/**
 * `POST /v1/work/claim` claims items by filter or by id, and optionally waits for work.
 *
 * ```
 *  claimable item? ─ yes ─▶ propose ─▶ claimed, or lost the race
 *    ▲     │ no                                        │
 *    │     ▼                                           │
 *    │  time left? ◀───────────────────────────────────┘
 *    │     ├─ no ──▶ {claimed: []}, without a proposal
 *    │     └─ yes ─▶ park ─▶ offered ─┐
 *    └────────────────────────────────┘
 * ```
 */
import { z } from 'zod';
import type { Command } from '../../log/format/command.ts';
import type { Claim, ClaimRequest } from '../../projections/work-queue/claim-work.ts';
import { hasClaimableWork, waitingClaimer } from '../../projections/work-queue/claim-work.ts';
import { barOf, isBarred, NODES } from '../../projections/nodes/node-table.ts';
import { stillHeld } from '../../projections/work-queue/queries.ts';
import { reservationsOf } from '../../projections/work-queue/scheduling/reservation-table.ts';
import type { Claimer } from '../../projections/work-queue/items/shape.ts';
import { NEEDS_RULES_3 } from '../../projections/work-queue/work-queue.ts';
import { rulesInForce } from '../../projections/state-machine/rules.ts';
import { CLAIM_FILTER } from '../../projections/placement/claim-filter.ts';
import type { Group } from '../../protocols/group/group.ts';
import { formatMib } from '../../base/byte-budget.ts';
import { Claimed } from '../responses/work.ts';
import { CUT_OFF } from '../state/group-contact.ts';
import { type ParkResult, PARKED_MAX } from '../state/parked-claims.ts';
import type { WriteResult } from '../endpoint/proposal.ts';
import { problem } from '../wire/problem.ts';
import {
  type Endpoint,
  type EndpointRequest,
  ok,
  refusal,
  type Reply,
  type RequestContext,
} from '../endpoint/endpoint.ts';
import { WAIT_MS_MAX, WRITE, WRITE_HEADERS } from '../endpoint/fields.ts';
import { now } from '../endpoint/query.ts';
import { readBody, readPart, combineParts } from '../endpoint/request.ts';
import { leaderOf } from '../admin/status.ts';
import {
  commandOf,
  propose,
  replyTo,
  ruleOf,
  proposeAndWait,
  type Write,
  WRITE_PROBLEMS,
} from '../endpoint/write.ts';
import { KEPT_CLAIMS_SINCE } from '../../projections/work-queue/holders/kept-claims.ts';
import { OWN_CLAIM } from '../endpoint/machine-limits.ts';

const RULE = ruleOf('claim_work');
const ANYTHING = CLAIM_FILTER.parse({});
const WAIT = z
  .number()
  .min(0)
  .max(WAIT_MS_MAX / 1000);

const OPTIONS = z.strictObject(WRITE);
const BODY = z.strictObject({
  ...(RULE.schema as unknown as z.ZodObject).shape,
  wait_seconds: WAIT.default(0).describe('Seconds to wait for work if there is none.'),
});
/** The body before rules version 3. It has always accepted `process`, which rules version 1 ignores. */
const BODY_2 = BODY.extend({ keep_lease: NEEDS_RULES_3, capacity: NEEDS_RULES_3 });

function bodySchemaOf({ node }: RequestContext): typeof BODY {
  return rulesInForce(node.main.machine.tables) < KEPT_CLAIMS_SINCE ? BODY_2 : BODY;
}

async function claim(serving: RequestContext, incoming: EndpointRequest): Promise<Reply> {
  const request = combineParts({
    query: readPart('query', OPTIONS, incoming),
    headers: readPart('headers', WRITE_HEADERS, incoming),
    body: readBody(bodySchemaOf(serving), incoming.body),
  });
  if (request.kind === 'problem') return refusal(request.problem);
  const { body, headers, query: options } = request.values;
  const { wait_seconds, ...data } = body;
  const write: Write = { rule: RULE, type: 'claim_work', data, headers, options, incoming };
  if (options.dry_run) return replyWith(NO_ITEMS, await propose(serving, serving.node.main, write));
  // The cast is safe because BODY is the command's schema plus `wait_seconds`.
  const claiming = new ClaimOperation(serving, write, data as unknown as ClaimRequest);
  return claiming.run(wait_seconds * 1000);
}

/** The reply for each way in which a wait can end without an offer. */
const UNPARKED: {
  readonly [Kind in Exclude<ParkResult, 'offered'>]: (
    serving: RequestContext,
    node_id: string,
  ) => Reply;
} = {
  // Without a leader, there may be work that this node has not applied.
  late: ({ node }, node_id) =>
    leaderOf(node.main) === undefined
      ? refusal(
          problem(
            'no-leader',
            'no leader is known, so there may be work that this node does not see; ask again',
          ),
        )
      : ok(nothingFor(node.main, node_id)),
  crowded: ({ node: { main }, claims }) =>
    refusal(
      problem(
        'backpressure',
        `${claims.size} claims wait on this node; the limit is ${PARKED_MAX}, or ${formatMib(main.memory.clients.limit)} of memory together with websockets; ask again later or ask another node`,
        { limit: PARKED_MAX, limit_bytes: main.memory.clients.limit },
      ),
    ),
  'cut-off': () => refusal(CUT_OFF),
  stopped: () =>
    refusal(problem('shutting-down', 'this node is stopping; send the request to another node')),
};

const NO_ITEMS: readonly object[] = [];
const NOTHING = { claimed: NO_ITEMS, facts: [], results: [] };

function nothingFor(main: Group, node_id: string): object {
  const withheld = barOf(main.machine.tables.of(NODES).get(node_id), now(main));
  return withheld === undefined ? NOTHING : { ...NOTHING, withheld };
}

function replyWith(claimed: readonly object[], result: WriteResult): Reply {
  if (result.kind === 'problem') return replyTo(result);
  return replyTo({ ...result, written: { ...result.written, claimed } });
}

/** Runs one claim request, from the first attempt to the reply. */
class ClaimOperation {
  readonly #serving: RequestContext;
  readonly #write: Write;
  readonly #command: Command;
  readonly #request: ClaimRequest;
  #wasWoken = false;
  /** The item for which the claim was last woken. */
  #offered: string | undefined;

  constructor(serving: RequestContext, write: Write, request: ClaimRequest) {
    this.#serving = serving;
    this.#write = write;
    this.#command = commandOf(write);
    this.#request = request;
  }

  get #sent(): number {
    return this.#write.incoming.body?.bytes.length ?? 0;
  }

  /** Retries the claim until it has a result or `wait` milliseconds have passed. */
  async run(wait: number): Promise<Reply> {
    const { clock } = this.#serving.node;
    const until = clock.monotonic() + wait;
    const signal = this.#write.incoming.gone();
    for (;;) {
      const answer = await this.#attempt();
      this.#passOnIfBarred();
      this.#passOnIfHeldBack();
      if (answer !== undefined) return answer;
      const within = until - clock.monotonic();
      const parked = await this.#serving.claims.park({
        claimer: this.#claimer(),
        claim: { node_id: this.#request.node_id, filter: this.#filter },
        sent: this.#sent,
        within,
        signal,
        onOffer: (work_id) => (this.#offered = work_id),
      });
      if (parked !== 'offered') return UNPARKED[parked](this.#serving, this.#request.node_id);
      this.#wasWoken = true;
    }
  }

  /** Wakes the next waiter if the machine died, or was drained or benched, between the offer and its claim. */
  #passOnIfBarred(): void {
    const { node, claims } = this.#serving;
    if (this.#wasWoken && isBarred(node.main.machine.tables, this.#request.node_id, now(node.main)))
      claims.wakeNext(this.#claimer());
  }

  /** Offers the item to other waiters if the machine has begun to keep its resources for a more urgent one. */
  #passOnIfHeldBack(): void {
    const { node, claims } = this.#serving;
    const offered = this.#offered;
    this.#offered = undefined;
    if (
      offered !== undefined &&
      reservationsOf(node.main.machine.tables, this.#request.node_id).length > 0
    )
      claims.offerAgain(offered);
  }

  /** Makes one attempt. Returns the reply, or undefined if there was nothing to claim. */
  async #attempt(): Promise<Reply | undefined> {
    if (!this.#isWorthProposing()) return undefined;
    const result = await this.#propose();
    return this.#isFinal(result) ? this.#reply(result) : undefined;
  }

  /**
   * Reports whether to propose. Claims by id and retries are always proposed, and other claims only if an item matches.
   */
  #isWorthProposing(): boolean {
    const { main } = this.#serving.node;
    if (this.#request.work_id !== null) return true;
    if (main.machine.recognise(this.#command, main.now()) !== undefined) return true;
    return hasClaimableWork(main.machine.tables, now(main), this.#request.node_id, this.#filter);
  }

  async #propose(): Promise<WriteResult> {
    const result = await proposeAndWait(
      this.#serving,
      this.#serving.node.main,
      this.#command,
      this.#write,
    );
    // A rejected or replayed claim took no item, so wake the next waiter.
    if (result.kind === 'problem' || result.replayed)
      this.#serving.claims.wakeNext(this.#claimer());
    return result;
  }

  /** Reports whether the result is final. Only an empty result without an idempotency key allows another attempt. */
  #isFinal(result: WriteResult): boolean {
    if (result.kind === 'problem' || this.#command.once !== undefined) return true;
    return claimsIn(result).length > 0;
  }

  #reply(result: WriteResult): Reply {
    if (result.kind === 'problem') return replyTo(result);
    const { main } = this.#serving.node;
    return replyWith(stillHeld(main.machine.tables, now(main), claimsIn(result)), result);
  }

  get #filter(): Parameters<typeof waitingClaimer>[3] {
    const { filter, capacity } = this.#request;
    return { ...(filter ?? ANYTHING), capacity };
  }

  #claimer(): Claimer {
    const { main } = this.#serving.node;
    return waitingClaimer(main.machine.tables, now(main), this.#request.node_id, this.#filter);
  }
}

function claimsIn(result: Extract<WriteResult, { readonly kind: 'written' }>): readonly Claim[] {
  // The cast is safe because claim_work returns one claim per result.
  return (result.written.results ?? []) as readonly Claim[];
}

export const CLAIM: Endpoint = {
  method: 'POST',
  path: '/v1/work/claim',
  operation: 'claimWork',
  machines: OWN_CLAIM,
  summary: 'Claim the best items that a filter allows, or one item by its id.',
  response: Claimed,
  role: RULE.role,
  query: OPTIONS,
  headers: WRITE_HEADERS,
  body: BODY,
  problems: [...WRITE_PROBLEMS, 'not-found', 'already-claimed', 'illegal-transition', 'conflict'],
  reply: claim,
};
