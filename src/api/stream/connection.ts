/**
 * One websocket connection. It carries an optional subscription to a group, and proposals, reads and calls.
 *
 * ```
 *  open ─▶ draining: in-flight messages complete ─▶ closed
 *    │                                                ▲
 *    └────────────────────────────────────────────────┘
 *      bad frame 4400 · token revoked 4401 · group ended 4404 · no progress 4408 · compacted 4410 · cut off 4503 · …
 * ```
 *
 * While the client is not reading, the node stops reading from the client, so responses cannot accumulate.
 */
import { setMaxListeners } from 'node:events';
import { WebSocket } from 'ws';
import type { Clock } from '../../base/time.ts';
import type { Group } from '../../protocols/group/group.ts';
import type { Caller } from '../access/roles.ts';
import type { CallHandler } from '../endpoint/call-router.ts';
import type { ReadHandler } from '../endpoint/query-router.ts';
import { type Contact, CUT_OFF } from '../state/group-contact.ts';
import type { ServedNode } from '../state/served-node.ts';
import { type Divergence, findDivergence } from '../wire/history.ts';
import { adviseFor } from '../wire/lost-majority.ts';
import { validationProblem, problem, type Problem } from '../wire/problem.ts';
import { Calls } from './calls.ts';
import { EndMonitor } from './end-monitor.ts';
import type { JobsPosition } from './wire/job-frames.ts';
import { Liveness } from './liveness.ts';
import {
  type RequestMessage,
  type Message,
  type ParsedFrame,
  parseFrameText,
  unknownMember,
} from './wire/messages.ts';
import { FrameSender, STALL_MS_MAX } from './wire/frame-sender.ts';
import { type ResponseDetail, Proposals } from './proposals.ts';
import { Reads } from './reads.ts';
import { Replies } from './replies.ts';
import type { TimeSlicer } from './time-slicer.ts';
import {
  Subscription,
  type SubscriptionEnd,
  type SubscriptionOptions,
} from './entries/subscription.ts';
import {
  type HandleFactory,
  type SubscriptionHandle,
  NullSubscription,
} from './entries/null-subscription.ts';

/** The close codes that the server sends. Clients choose their next action by the code. */
export const CLOSE = {
  internal: 1011,
  badFrame: 4400,
  tokenGone: 4401,
  groupEnded: 4404,
  noProgress: 4408,
  newHistory: 4409,
  compacted: 4410,
  diverged: 4412,
  stopping: 4503,
  cutOff: 4503,
} as const;

/** The close codes for the problems with which a subscription can end. Any other is the client's mistake. */
const CLOSE_BY_PROBLEM: Partial<Record<Problem['code'], number>> = {
  compacted: CLOSE.compacted,
  diverged: CLOSE.diverged,
  'unknown-group': CLOSE.stopping,
  'no-leader': CLOSE.cutOff,
  behind: CLOSE.cutOff,
};

/** The timeout for a graceful close, after which the socket is terminated. */
const CLOSE_MS_MAX = 1000;

interface ConnectionOptions extends Pick<
  SubscriptionOptions,
  'memory' | 'hub' | 'filter' | 'oldest'
> {
  /** The index to resume after, or `none` for no subscription. */
  readonly after: number | 'none';
  /** The history that `after` belongs to, if the client sent one. */
  readonly history: string | undefined;
  /** Creates what takes the place of a subscription to the group's entries. It checks its own cursor. */
  readonly createHandle: HandleFactory | undefined;
  readonly node: Pick<ServedNode, 'main' | 'hosting'>;
  readonly answers: ResponseDetail;
  readonly group: Group;
  readonly contact: Contact;
  readonly caller: Caller;
  /** Reports whether the client's token is still valid with the same rights. */
  readonly isAdmitted: () => boolean;
  /** Serves reads by path. */
  readonly askPath: ReadHandler;
  readonly answerCall: CallHandler;
  readonly slices: TimeSlicer;
  /** Reports whether the group's name still resolves to this group. The group may have ended or been unloaded. */
  readonly isServed: () => boolean;
  readonly clock: Clock;
  /** Called with the commit latency of the first proposal of each frame, which is a sample for the whole frame. */
  readonly onCommitted: (milliseconds: number) => void;
  /** Called with an internal error, for logging. */
  readonly onFault: (error: unknown) => void;
  readonly onClose: (connection: Connection) => void;
}

export class Connection {
  readonly #socket: WebSocket;
  readonly #options: ConnectionOptions;
  readonly #outlet: FrameSender;
  readonly #liveness: Liveness;
  readonly #subscription: SubscriptionHandle;
  readonly #groupEnd: EndMonitor;
  readonly #replies: Replies;
  readonly #proposals: Proposals;
  readonly #reads: Reads;
  readonly #calls: Calls;
  readonly #closed: Promise<void>;
  readonly #closing = new AbortController();
  #cancelCut: () => void = () => undefined;
  #unwatch: () => void = () => undefined;

  constructor(socket: WebSocket, options: ConnectionOptions) {
    const { clock, memory } = options;
    this.#socket = socket;
    this.#options = options;
    const untaken = memory.answers;
    this.#liveness = new Liveness(socket);
    const onFrame = (length: number): void => this.#liveness.sent(length);
    this.#outlet = new FrameSender(socket, {
      clock,
      untaken,
      onFrame,
      onRoom: () => this.#onRoom(),
    });
    this.#replies = new Replies(this.#outlet, options.group.status().engine);
    const answering = { ...options, outlet: this.#outlet, replies: this.#replies };
    this.#proposals = new Proposals(answering);
    // Each in-flight message can add a listener, so disable the listener limit.
    setMaxListeners(0, this.#closing.signal);
    this.#reads = new Reads({ ...answering, untaken, closed: this.#closing.signal });
    this.#calls = new Calls(answering);
    this.#subscription = this.#createSubscription(options);
    this.#groupEnd = new EndMonitor({
      ...options,
      isBehind: () => this.#subscription.isBehind === true,
      onEnd: (reason) => this.#closeForGroupEnd(reason),
    });
    this.#closed = new Promise((resolve) => {
      socket.once('close', () => resolve(this.#onClosed()));
    });
    socket.on('message', (data, isBinary) => this.#onFrame(data as Buffer, isBinary));
    // Every socket error is followed by a `close` event, which is handled above.
    socket.on('error', () => undefined);
  }

  start(): void {
    const { after, contact } = this.#options;
    if (after === 'none') return this.#subscription.start();
    this.#unwatch = contact.onCutOff(() => this.#cutOff());
    const obstacle = this.#divergenceAt(after);
    if (obstacle !== undefined) return this.#diverged(obstacle);
    this.#subscription.start();
    this.#groupEnd.start();
  }

  #divergenceAt(index: number): Divergence | undefined {
    const { group, history, createHandle } = this.#options;
    return createHandle === undefined ? findDivergence(group, { index, history }) : undefined;
  }

  /**
   * Runs on each heartbeat. Sends progress, or closes the connection if the client stalled or its group or token is
   * gone.
   */
  beat(): void {
    this.#proposals.beat();
    this.#checkLiveness();
    if (this.#options.isAdmitted()) this.#advance();
    else this.#closeUnauthorized();
  }

  #checkLiveness(): void {
    this.#liveness.beat();
    // Otherwise a waiting claim could be granted an item that the client never receives.
    if (this.#liveness.isSilent) this.#calls.abandonAll();
    // Pongs may go unread while the send buffer is full. The stall timeout applies in that case.
    if (this.#liveness.isDead && this.#outlet.hasRoom) this.#closeStalled(STALL_MS_MAX);
  }

  #advance(): void {
    if (this.#hasLostGroup) void this.shutDown();
    else if (this.#outlet.isStalled) this.#closeStalled(this.#outlet.stallTimeout);
    else if (this.#outlet.hasRoom) this.#subscription.progress();
    // Wake a replay that is blocked on its client, so that it releases its memory if other replays need it.
    else this.#subscription.pump();
  }

  /** A group that has ended is still served until the client has its last entry. */
  get #hasLostGroup(): boolean {
    const { after, isServed } = this.#options;
    // A connection without a subscription can use a sealed group for as long as it is served.
    if (after === 'none' && isServed()) return false;
    return !this.#groupEnd.look() && !isServed();
  }

  /** Completes the in-flight messages, sends `goaway` and closes the connection within CLOSE_MS_MAX. */
  async shutDown(): Promise<void> {
    this.#scheduleTerminate();
    this.#replies.refuseAll(LEAVING);
    await Promise.race([this.#replies.idle(), this.#closed]);
    this.#outlet.sendMessage({
      kind: 'goaway',
      reason: 'shutdown',
      retry_after_seconds: 1,
      nodes: [],
    });
    this.#socket.close(CLOSE.stopping, 'this node is stopping');
    await this.#closed;
  }

  #createSubscription({ after, ...options }: ConnectionOptions): SubscriptionHandle {
    if (after === 'none') return new NullSubscription(options.group);
    const outlet = this.#outlet;
    if (options.createHandle !== undefined)
      return options.createHandle({
        outlet,
        onRefused: (found) => this.#fail(found, CLOSE_BY_PROBLEM[found.code] ?? CLOSE.badFrame),
        onError: (error) => this.#ended({ kind: 'failed', error }),
      });
    return new Subscription({ ...options, after, outlet, onEnd: (end) => this.#ended(end) });
  }

  #scheduleTerminate(): void {
    this.#cancelCut();
    this.#cancelCut = this.#options.clock.after(CLOSE_MS_MAX, () => this.#socket.terminate());
  }

  async #onClosed(): Promise<void> {
    this.#cancelCut();
    this.#unwatch();
    this.#groupEnd.stop();
    this.#outlet.markClosed();
    this.#closing.abort();
    this.#calls.abandonAll();
    this.#replies.stop();
    await this.#subscription.stop();
    this.#options.onClose(this);
  }

  #onRoom(): void {
    this.#liveness.reset();
    if (this.#socket.isPaused) this.#socket.resume();
    // Serve reads first, or the subscription would fill the buffer again.
    this.#reads.pump();
    this.#subscription.pump();
  }

  #onFrame(data: Buffer, isBinary: boolean): void {
    // Ignore messages once the socket is closing, because no response can be sent.
    if (this.#socket.readyState !== WebSocket.OPEN) return;
    const read = isBinary ? NOT_TEXT : parseFrameText(data.toString());
    if (read.kind === 'bad') this.#fail(validationProblem(read.faults), CLOSE.badFrame);
    else this.#take(read, data);
  }

  #take({ messages, isArray }: ParsedFrame, frame: Buffer): void {
    this.#replies.beginFrame(isArray);
    this.#proposals.beginFrame(frame);
    for (const message of messages) this.#dispatch(message);
    this.#proposals.endFrame();
    if (!this.#outlet.hasRoom) this.#socket.pause();
  }

  #dispatch(message: Message): void {
    if (message.kind === 'abandon') this.#calls.abandon(message.ref);
    else if (message.kind === 'resume') this.#resume(message.position);
    else if (this.#replies.begin(message.ref)) this.#begin(message);
  }

  #resume(position: JobsPosition): void {
    if (this.#subscription.resume?.(position) !== true) this.#fail(NOT_RESUMING, CLOSE.badFrame);
  }

  #begin(message: RequestMessage): void {
    const unknown = unknownMember(message);
    if (unknown !== undefined) this.#replies.refuse(message.ref, validationProblem([unknown]));
    else if (message.kind === 'propose') this.#proposals.take(message);
    else if (message.kind === 'get') this.#reads.take(message);
    else this.#calls.take(message);
  }

  #diverged({ detail, ...particulars }: Divergence): void {
    // A live group may have refused commands after its seal. Its sealed log ends before them.
    const sealed = particulars.requested_history === undefined ? this.#groupEnd.sealed : undefined;
    if (sealed !== undefined) return this.#fail(sealed, CLOSE.groupEnded);
    this.#outlet.sendMessage({ kind: 'diverged', id: 1, ...particulars });
    this.#socket.close(CLOSE.diverged, detail.slice(0, 100));
  }

  /** A read fails when the log is removed under it. The client is then told that the group is gone. */
  #ended(end: SubscriptionEnd): void {
    const { gone } = this.#groupEnd;
    if (gone === undefined) this.#closeFor(end);
    else this.#fail(gone, CLOSE.groupEnded);
  }

  #closeForGroupEnd(reason: Problem | undefined): void {
    if (reason === undefined) {
      this.#outlet.sendMessage({ kind: 'goaway', reason: 'group_closed' });
      return this.#socket.close(CLOSE.stopping, 'the group was sealed; connect again for the rest');
    }
    this.#subscription.progress();
    this.#fail(reason, CLOSE.groupEnded);
  }

  #closeFor(end: SubscriptionEnd): void {
    if (end.kind === 'compacted') {
      this.#outlet.sendMessage({ id: 1, ...end });
      this.#socket.close(CLOSE.compacted, `the oldest entry here is ${end.oldest}`);
      return;
    }
    if (end.kind === 'left') return this.#closeForNewHistory(end.covered);
    this.#options.onFault(end.error);
    this.#fail(problem('internal', 'the cause is in the log of this node'), CLOSE.internal);
  }

  /** Closes the connection because a new history began. The client receives the new history when it reconnects. */
  #closeForNewHistory(covered: number): void {
    this.#outlet.sendMessage({ kind: 'goaway', reason: 'new_history', resume_after: covered });
    this.#socket.close(CLOSE.newHistory, `a new history begins; resume after ${covered}`);
  }

  #cutOff(): void {
    this.#unwatch();
    this.#fail(adviseFor(this.#options.group.status().engine, CUT_OFF), CLOSE.cutOff);
    this.#scheduleTerminate();
  }

  #closeUnauthorized(): void {
    this.#fail(TOKEN_GONE, CLOSE.tokenGone);
    this.#scheduleTerminate();
  }

  #fail(found: Problem, code: number): void {
    this.#outlet.sendMessage({ kind: 'error', problem: found });
    this.#socket.close(code, found.detail.slice(0, 100));
  }

  #closeStalled(waited: number): void {
    const { covered } = this.#subscription;
    this.#outlet.sendMessage({ kind: 'goaway', reason: 'no_progress', resume_after: covered });
    this.#socket.close(
      CLOSE.noProgress,
      `the client read nothing for ${waited} ms; resume after ${covered ?? 'your position'}`,
    );
    // The close frame is queued behind the unread data, so the client may never receive it.
    this.#scheduleTerminate();
  }
}

const NOT_TEXT = {
  kind: 'bad',
  faults: [{ pointer: '', code: 'binary', detail: 'send text frames, not binary ones' }],
} as const;

const NOT_RESUMING = problem(
  'validation-failed',
  'resume is the first message of a stream with after=position; leave it out',
);

const TOKEN_GONE = problem(
  'unauthenticated',
  'the token was removed or its role changed; connect again',
);

const LEAVING = problem('shutting-down', 'this node is stopping; connect to another node');
