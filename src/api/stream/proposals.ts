/**
 * Handles the pipelined proposals of one connection. They are proposed in arrival order, and each response is sent when
 * its entry is applied.
 *
 * ```
 *  propose {ref, …} ─▶ valid? ─▶ in flight ─▶ proposed {ref, index, term, outcome, facts}
 *                        └───────────┴──────▶ refused {ref, problem}
 * ```
 *
 * Brief responses omit the facts, which mostly repeat the request. A proposal that has no outcome within two
 * heartbeats, for example because the quorum is lost, fails with `commit-unknown` and may or may not be applied.
 */
import type { Command, DedupKey } from '../../log/format/command.ts';
import type { Clock } from '../../base/time.ts';
import type { Group } from '../../protocols/group/group.ts';
import { Waiters } from '../../base/waiters.ts';
import { actorOf, type Caller } from '../access/roles.ts';
import { locateUnder } from '../validation/field-errors.ts';
import {
  toWriteResult,
  type WriteResult,
  commitUnknown,
  confineResult,
  fingerprint,
  type NamedProposalLocations,
  prepareNamed,
  type WriteResponse,
} from '../endpoint/proposal.ts';
import { inexactNumbers } from '../validation/lossy-input.ts';
import { TIGHT_LIMITS } from '../validation/parse.ts';
import type { Problem } from '../wire/problem.ts';
import { parseSessionKey } from '../../base/session-key.ts';
import type { Propose, Ref } from './wire/messages.ts';
import { FAILED, type Replies } from './replies.ts';

const LOCATIONS = { type: '/type', data: locateUnder('/data') };

/** The level of detail in responses to proposals. */
export type ResponseDetail = 'full' | 'brief';

const RESPONSE_FORMATS: { readonly [Kind in ResponseDetail]: (written: WriteResponse) => object } =
  {
    full: (written) => written,
    brief: ({ index, term, outcome, of, token, results }) => {
      return { index, term, outcome, of, token, results };
    },
  };

interface ProposalsOptions {
  readonly group: Group;
  readonly caller: Caller;
  readonly replies: Replies;
  readonly clock: Clock;
  readonly answers: ResponseDetail;
  readonly onCommitted: (milliseconds: number) => void;
  /** Called with an internal error, for logging. */
  readonly onFault: (error: unknown) => void;
}

export class Proposals {
  readonly #options: ProposalsOptions;
  readonly #group: Group;
  readonly #replies: Replies;
  readonly #telling: (written: WriteResponse) => object;
  readonly #underWay = new Waiters<Ref>();
  /** The number of the newest proposal at the last heartbeat. */
  #beaten = 0;
  /** Records the latency of the first proposal in the current frame. */
  #timed: (() => void) | undefined;
  /** The validation context of the current frame. */
  #places: NamedProposalLocations = LOCATIONS;

  constructor(options: ProposalsOptions) {
    this.#options = options;
    this.#group = options.group;
    this.#replies = options.replies;
    this.#telling = RESPONSE_FORMATS[options.answers];
  }

  /** Starts processing a frame. The latency of its first proposal is measured. */
  beginFrame(frame: Buffer): void {
    this.#places = { ...LOCATIONS, inexact: inexactNumbers(() => frame.toString()) };
    const { clock, onCommitted } = this.#options;
    const started = clock.monotonic();
    this.#timed = () => onCommitted(clock.monotonic() - started);
  }

  /** Releases the frame, so that an idle connection does not keep it in memory. */
  endFrame(): void {
    this.#places = LOCATIONS;
    this.#timed = undefined;
  }

  take(message: Propose): void {
    const { ref } = message;
    const prepared = prepareNamed(this.#group, message, this.#places, this.#options.caller);
    if (prepared.kind === 'problem') return this.#refuse(ref, prepared.problem);
    const { data, rule } = prepared;
    const number = this.#underWay.add(ref);
    const timed = this.#timed;
    this.#timed = undefined;
    this.#group.propose(this.#commandOf(message, data), rule.traffic).then(
      (answer) => {
        timed?.();
        if (this.#isOpen(number)) this.#settle(ref, toWriteResult(answer, data));
      },
      (error: unknown) => {
        this.#options.onFault(error);
        if (this.#isOpen(number)) this.#replies.refuse(ref, FAILED);
      },
    );
  }

  /**
   * Rejects a proposal and limits error reporting for the rest of the frame, which could otherwise block for seconds.
   */
  #refuse(ref: Ref, found: Problem): void {
    this.#places = { ...this.#places, bounds: TIGHT_LIMITS };
    this.#replies.refuse(ref, found);
  }

  /** Fails the proposals that have been in flight since the last heartbeat with `commit-unknown`. */
  beat(): void {
    for (const ref of this.#underWay.takeUpTo(this.#beaten))
      this.#replies.refuse(ref, commitUnknown());
    this.#beaten = this.#underWay.newest;
  }

  /** Builds the command that is written to the log. `data` is the message's data after schema parsing. */
  #commandOf(message: Propose, data: Command['data']): Command {
    const { type } = message;
    const actor = actorOf(this.#options.caller);
    const once = retryMark(message);
    return once === undefined ? { type, data, actor } : { type, data, actor, once };
  }

  #isOpen(number: number): boolean {
    return this.#underWay.take(number) !== undefined;
  }

  #settle(ref: Ref, whole: WriteResult): void {
    const result = confineResult(whole, this.#options.caller);
    if (result.kind === 'problem') this.#replies.refuse(ref, result.problem);
    else this.#replies.respond('proposed', ref, JSON.stringify(this.#telling(result.written)));
  }
}

function keyMark(key: string, request: unknown): DedupKey {
  return parseSessionKey(key) ?? { key, print: fingerprint(JSON.stringify(request)) };
}

function retryMark({ type, data, key, session, seq }: Propose): DedupKey | undefined {
  if (key !== undefined) return keyMark(key, [type, data]);
  return session === undefined || seq === undefined ? undefined : { session, seq };
}
