/**
 * Assigns an idempotency key to each command, and limits the number of commands in flight.
 *
 * The first commands to a group get ordinary keys, so a short script writes no extra entries. After that the client
 * opens a session (`projections/state-machine/client-sessions.ts`), whose keys take no space in the key table. It opens the
 * session immediately if an ordinary key is rejected. Clusters below rules version 3 have no sessions and always get
 * ordinary keys.
 */
import { SESSION_SLOTS, sessionKey } from '../../base/session-key.ts';
import { Deque } from '../../base/deque.ts';
import type { Milliseconds } from '../../base/time.ts';
import type { Environment } from './environment.ts';
import { QuorateError } from './errors.ts';
import { isTransientError } from './retry-policy.ts';
import { withDeadline } from './deadlines.ts';

const KEYS_BEFORE_SESSION = 16;
/** The limit on commands in flight. Further commands are queued. Long-polling claims do not count. */
const IN_PROGRESS_MAX = 512;
const WAITING_MAX = 1_000_000;
/**
 * How long to use ordinary keys after opening a session has failed with a transient error (`REOPEN_MS`) or with any
 * other error (`UNSUPPORTED_MS`).
 */
const REOPEN_MS: Milliseconds = 1_000;
const UNSUPPORTED_MS: Milliseconds = 60_000;
const NONCES = 2 ** 32;

/** The idempotency key of one command. */
export interface Ticket {
  readonly key: string;
  readonly isInSession: boolean;
  /** Releases the ticket. If the command's outcome is unknown, the key stays valid for a later retry. */
  readonly end: (isUnknown: boolean) => void;
  /** Reports whether the error concerns only the key, so the command may succeed with a new ticket. */
  readonly isRefusedBy: (error: QuorateError) => boolean;
}

export interface TicketRequest {
  /** True if the node may hold the command for a long time. */
  readonly isLongPoll: boolean;
  /** Proposes `open_client_session`, and resolves with its token. */
  readonly open: (nonce: number) => Promise<number>;
}

/** The slots of one open session. */
class Slots {
  readonly #client: number;
  readonly #nonce: number;
  readonly #seqs: number[] = [];
  readonly #free: number[] = [];

  constructor(client: number, nonce: number) {
    this.#client = client;
    this.#nonce = nonce;
  }

  get isExhausted(): boolean {
    return this.#free.length === 0 && this.#seqs.length === SESSION_SLOTS;
  }

  take(): { readonly slot: number; readonly key: string } {
    const slot = this.#free.pop() ?? this.#seqs.length;
    const seq = (this.#seqs[slot] ?? 0) + 1;
    this.#seqs[slot] = seq;
    return { slot, key: sessionKey({ client: this.#client, nonce: this.#nonce, slot, seq }) };
  }

  free(slot: number): void {
    this.#free.push(slot);
  }
}

export class Session {
  readonly #environment: Environment;
  readonly #waiting = new Deque<{ request: TicketRequest; admit: () => void }>();
  #slots: Slots | undefined;
  #keysLeft = KEYS_BEFORE_SESSION;
  #inProgress = 0;
  #isOpening = false;
  #reopenAt: Milliseconds = Number.NEGATIVE_INFINITY;
  #isClockTrusted = true;

  constructor(environment: Environment) {
    this.#environment = environment;
  }

  /** Returns a ticket, or undefined if the caller must use `wait`. */
  take(request: TicketRequest): Ticket | undefined {
    return this.#waiting.length === 0 && this.#admits(request) ? this.#issue(request) : undefined;
  }

  /**
   * Waits for a ticket. Callers are served in FIFO order.
   * @throws DeadlineError, or the abort reason of the signal.
   */
  wait(
    request: TicketRequest,
    limits: { readonly within: Milliseconds; readonly signal: AbortSignal | undefined },
  ): Promise<Ticket> {
    if (this.#waiting.length >= WAITING_MAX) return Promise.reject(tooMany());
    return withDeadline({ clock: this.#environment.clock, ...limits }, (signal) => {
      return new Promise((resolve, reject) => {
        signal.addEventListener('abort', () => reject(signal.reason));
        const admit = (): void => void (signal.aborted || resolve(this.#issue(request)));
        this.#waiting.push({ request, admit });
      });
    });
  }

  #admits({ isLongPoll, open }: TicketRequest): boolean {
    if (this.#needsOpening()) void this.#open(open);
    return !this.#isOpening && (isLongPoll || this.#inProgress < IN_PROGRESS_MAX);
  }

  #needsOpening(): boolean {
    if (this.#slots?.isExhausted === false) return false;
    this.#slots = undefined;
    return this.#keysLeft <= 0 && this.#mayOpen;
  }

  get #mayOpen(): boolean {
    return !this.#isOpening && this.#environment.clock.monotonic() >= this.#reopenAt;
  }

  /** Opens a session and then admits the queued commands. Never rejects. */
  async #open(open: TicketRequest['open']): Promise<void> {
    const { clock, random } = this.#environment;
    const nonce = Math.floor(random() * NONCES);
    this.#isOpening = true;
    try {
      this.#slots = new Slots(await open(nonce), nonce);
    } catch (error) {
      this.#reopenAt = clock.monotonic() + (isTransientError(error) ? REOPEN_MS : UNSUPPORTED_MS);
    }
    this.#isOpening = false;
    this.#admitWaiting();
  }

  #admitWaiting(): void {
    for (let next = this.#waiting.at(0); next !== undefined; next = this.#waiting.at(0)) {
      if (!this.#admits(next.request)) return;
      this.#waiting.shift();
      next.admit();
    }
  }

  #issue({ isLongPoll }: TicketRequest): Ticket {
    const weight = isLongPoll ? 0 : 1;
    this.#inProgress += weight;
    return this.#slots === undefined ? this.#ordinary(weight) : this.#inSlot(this.#slots, weight);
  }

  #ended(weight: number): void {
    this.#inProgress -= weight;
    this.#admitWaiting();
  }

  #ordinary(weight: number): Ticket {
    const { newKey, clock } = this.#environment;
    this.#keysLeft -= 1;
    return {
      key: this.#isClockTrusted ? withTime(newKey(), clock.now()) : newKey(),
      isInSession: false,
      end: () => this.#ended(weight),
      isRefusedBy: (error) => this.#isKeyRefused(error),
    };
  }

  #isKeyRefused({ detail, problem }: QuorateError): boolean {
    const isTooOld = problem['window_seconds'] !== undefined;
    // Released builds report a full key table only in the error text.
    if (!isTooOld && !detail.startsWith('too many idempotency keys')) return false;
    this.#isClockTrusted &&= !isTooOld;
    this.#keysLeft = 0;
    return true;
  }

  #inSlot(slots: Slots, weight: number): Ticket {
    const { slot, key } = slots.take();
    return {
      key,
      isInSession: true,
      end: (isUnknown) => {
        // The slot of a command with an unknown outcome is never reused, so the command can still be retried with its
        // key.
        if (!isUnknown) slots.free(slot);
        this.#ended(weight);
      },
      isRefusedBy: (error) => this.#isEvicted(slots, error),
    };
  }

  #isEvicted(slots: Slots, { problem }: QuorateError): boolean {
    if (problem['reason'] !== 'unknown-session') return false;
    if (this.#slots === slots) this.#slots = undefined;
    return true;
  }
}

function tooMany(): QuorateError {
  const detail = `${WAITING_MAX} commands of this client wait to be sent; await some before you start more`;
  return new QuorateError({ code: 'backpressure', detail });
}

const UUID_V4 = /^[0-9a-f]{8}-[0-9a-f]{4}-4/;

/**
 * Converts a random UUID to a UUIDv7 (RFC 9562, section 5.7). Nodes reject an old UUIDv7 key even after they have
 * deleted its record.
 */
function withTime(key: string, now: Milliseconds): string {
  if (!UUID_V4.test(key)) return key;
  const time = Math.floor(now).toString(16).padStart(12, '0');
  return `${time.slice(0, 8)}-${time.slice(8)}-7${key.slice(15)}`;
}
