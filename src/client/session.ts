/**
 * Gives each command its idempotency key, and limits how many commands are in progress.
 *
 * The first commands to a group get ordinary keys, so a short script writes nothing but its commands. After them the client
 * opens a session (`projections/machine/client-sessions.ts`), whose keys need no room in the table of keys. It does so at
 * once if an ordinary key is refused. Clusters before rules version 3 have no sessions, and get ordinary keys throughout.
 */
import { SESSION_SLOTS, sessionKey } from '../base/session-key.ts';
import { Deque } from '../base/deque.ts';
import type { Milliseconds } from '../base/time.ts';
import type { Environment } from './environment.ts';
import { QuorateError } from './errors.ts';
import { isPassingError } from './retrying.ts';
import { limited } from './waiting.ts';

const KEYS_BEFORE_SESSION = 16;
/** Further commands wait for their turn. Claims that wait for work do not count. */
const IN_PROGRESS_MAX = 512;
const WAITING_MAX = 1_000_000;
/** How long ordinary keys are used after a session could not be opened: for a passing reason, and for any other. */
const REOPEN_MS: Milliseconds = 1_000;
const UNSUPPORTED_MS: Milliseconds = 60_000;
const NONCES = 2 ** 32;

/** The key of one command. */
export interface Ticket {
  readonly key: string;
  readonly isInSession: boolean;
  /** Ends the command. If its outcome is unknown, the key stays valid for a later retry. */
  readonly end: (isUnknown: boolean) => void;
  /** Returns whether the refusal is about the key alone, so that a command with a new ticket may succeed. */
  readonly isRefusedBy: (error: QuorateError) => boolean;
}

export interface TicketRequest {
  /** The command may wait at the node for a long time. */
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

  /** Returns undefined if the command has to `wait`. */
  take(request: TicketRequest): Ticket | undefined {
    return this.#waiting.length === 0 && this.#admits(request) ? this.#issue(request) : undefined;
  }

  /** Resolves in the order of the calls. @throws TooLate, or the reason of the signal */
  wait(
    request: TicketRequest,
    limits: { readonly within: Milliseconds; readonly signal: AbortSignal | undefined },
  ): Promise<Ticket> {
    if (this.#waiting.length >= WAITING_MAX) return Promise.reject(tooMany());
    return limited({ clock: this.#environment.clock, ...limits }, (signal) => {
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

  /** Never rejects. */
  async #open(open: TicketRequest['open']): Promise<void> {
    const { clock, random } = this.#environment;
    const nonce = Math.floor(random() * NONCES);
    this.#isOpening = true;
    try {
      this.#slots = new Slots(await open(nonce), nonce);
    } catch (error) {
      this.#reopenAt = clock.monotonic() + (isPassingError(error) ? REOPEN_MS : UNSUPPORTED_MS);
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
    // Released nodes name a full table only in the text.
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
        // The slot of a command with an unknown outcome is never used again, so its key can still be repeated.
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

/** Turns a random UUID into a UUIDv7 (RFC 9562, section 5.7), which nodes refuse once it is old, even if they forgot it. */
function withTime(key: string, now: Milliseconds): string {
  if (!UUID_V4.test(key)) return key;
  const time = Math.floor(now).toString(16).padStart(12, '0');
  return `${time.slice(0, 8)}-${time.slice(8)}-7${key.slice(15)}`;
}
