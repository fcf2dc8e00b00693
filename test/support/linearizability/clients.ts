/**
 * Clients that record a history against a real cluster. Each runs one operation at a time, on a random object at a
 * random node, and may retry with the same idempotency key. A write whose result stays unknown is left open.
 */
import { randomUUID } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { between, type Random, seeded } from '../random.ts';
import type { Asked, Recorder } from './history.ts';
import {
  type AttemptResult,
  meaningOf,
  type HttpRequest,
  questionOf,
  SERVED,
} from './questions.ts';
import { keysOf, pick, type Wisher, wisher } from './wishes.ts';

export interface ClientOptions {
  readonly seed: number;
  readonly clients: number;
  readonly objects: number;
  /** The number of this run on the same cluster. Each round uses its own objects. Default: 1. */
  readonly round?: number;
  readonly leaseMs: number;
  readonly recorder: Recorder;
  /** Returns the URLs of the nodes that are serving. No request is sent while the list is empty. */
  readonly urls: () => readonly string[];
  /** The mean pause after an operation, varied by ±50 %. Default: 0. */
  readonly paceMs?: number;
}

/** Each operation gets a random number of retries up to this limit, so some are never retried. */
const RETRIES_MAX = 4;
const ANSWER_MS_MAX = 3_000;
/** Shorter than the client's timeout, so that the server can report an unknown outcome. */
const SERVER_TIMEOUT = '2s';
/** The base of the exponential backoff, which keeps retries from overloading the cluster. */
const BACKOFF_MS = 25;
const BACKOFF_MS_MAX = 800;

export interface Tally {
  answered: number;
  open: number;
  /** The number of operations without effect, by error code. */
  readonly nothing: Map<string, number>;
}

/** An operation, with the idempotency key that all its attempts share. */
type Keyed = Pick<Asked, 'key' | 'input' | 'once'>;

export class Clients {
  readonly #options: ClientOptions;
  readonly #random: Random;
  readonly #slots: readonly string[];
  /** The generation of each slot. It advances when the slot's object has ended. */
  readonly #generations = new Map<string, number>();
  readonly #tally: Tally = { answered: 0, open: 0, nothing: new Map() };
  #loops: Promise<unknown> = Promise.resolve();
  #isStopping = false;
  #counter = 0;

  private constructor(options: ClientOptions) {
    this.#options = options;
    this.#random = seeded(options.seed);
    const slots = keysOf(options.objects, SERVED);
    const { round = 1 } = options;
    this.#slots = round === 1 ? slots : slots.map((slot) => `${slot}-of-${round}`);
  }

  static start(options: ClientOptions): Clients {
    const clients = new Clients(options);
    const names = Array.from({ length: options.clients }, (_, at) => `c${at + 1}`);
    clients.#loops = Promise.all(names.map((name) => clients.#run(name)));
    // `stop` rethrows the error.
    clients.#loops.catch(() => undefined);
    return clients;
  }

  get tally(): Readonly<Tally> {
    return this.#tally;
  }

  /** Waits for the running operations to end. Throws if a client received an unexpected response. */
  async stop(): Promise<void> {
    this.#isStopping = true;
    await this.#loops;
  }

  async #run(client: string): Promise<void> {
    const wishers = new Map<string, Wisher>();
    let failures = 0;
    while (!this.#isStopping) {
      const slot = pick(this.#random, this.#slots);
      const key = `${slot}.${this.#generations.get(slot) ?? 0}`;
      const wishes = wishers.get(key) ?? this.#wisher(client, key);
      wishers.set(key, wishes);
      const isAnswered = await this.#operate({ client, key, input: wishes.next() }, wishes);
      failures = isAnswered ? 0 : failures + 1;
      if (!isAnswered) await pause(backoffMs(failures));
      await this.#rest();
    }
  }

  async #rest(): Promise<void> {
    const { paceMs = 0 } = this.#options;
    if (paceMs > 0) await pause(between(this.#random, paceMs / 2, paceMs * 1.5));
  }

  /** Runs and records one operation. Returns whether it got a definite result. */
  async #operate(
    asked: { readonly client: string; readonly key: string; readonly input: unknown },
    wishes: Wisher,
  ): Promise<boolean> {
    const { recorder } = this.#options;
    const request = questionOf(asked.key, asked.input);
    const once = request.method === 'GET' ? undefined : randomUUID();
    const call = recorder.call({ ...asked, once });
    const result = await this.#sendWithRetries(request, { ...asked, once });
    if (result.kind === 'answer') {
      const { output, entry } = result;
      recorder.answered(call, { ...output, ...(entry === undefined ? {} : { entry }) });
      this.#tally.answered += 1;
      this.#noteEnd(asked.key, output);
      wishes.heard(asked.input, output);
    } else if (result.kind === 'nothing') {
      recorder.withoutEffect(call);
      this.#tally.nothing.set(result.code, (this.#tally.nothing.get(result.code) ?? 0) + 1);
    } else {
      this.#tally.open += 1;
      wishes.heard(asked.input, undefined);
    }
    return result.kind === 'answer';
  }

  /** Sends the request until it gets a definite result or runs out of attempts. */
  async #sendWithRetries(request: HttpRequest, asked: Keyed): Promise<AttemptResult> {
    let isUnknown = false;
    let code = '';
    const attempts = 1 + between(this.#random, 0, RETRIES_MAX);
    for (let attempt = 1; attempt <= attempts; attempt += 1) {
      const result = await this.#send(request, asked);
      if (result.kind === 'answer') return result;
      ({ code } = result);
      isUnknown ||= result.kind === 'unknown';
      if (this.#isStopping) break;
      await pause(backoffMs(attempt));
    }
    // A write stays open if any attempt had an unknown outcome. A read never has an effect.
    const isOpen = isUnknown && request.method !== 'GET';
    return { kind: isOpen ? 'unknown' : 'nothing', code };
  }

  async #send(
    { method, path, headers, body }: HttpRequest,
    { key, input, once }: Keyed,
  ): Promise<AttemptResult> {
    const urls = this.#options.urls();
    if (urls.length === 0) return { kind: 'nothing', code: 'nobody-serves' };
    const url = `${pick(this.#random, urls)}${path}`;
    const separator = path.includes('?') ? '&' : '?';
    const reply = await fetch(`${url}${separator}timeout=${SERVER_TIMEOUT}`, {
      method,
      headers: {
        ...(once === undefined ? {} : { 'idempotency-key': once }),
        ...(body === undefined ? {} : { 'content-type': 'application/json' }),
        ...headers,
      },
      ...(body === undefined ? {} : { body: JSON.stringify(body) }),
      signal: AbortSignal.timeout(ANSWER_MS_MAX),
    })
      .then(async (response) => ({
        status: response.status,
        members: (await response.json()) as object,
      }))
      .catch(classifyError);
    return 'kind' in reply ? reply : meaningOf(key, input, reply);
  }

  #noteEnd(key: string, output: { readonly kind?: string }): void {
    const [slot = '', life = ''] = key.split('.');
    if (output.kind === 'over' || output.kind === 'illegal')
      this.#generations.set(slot, Number(life) + 1);
  }

  #wisher(client: string, key: string): Wisher {
    return wisher(key, {
      client,
      random: this.#random,
      leaseMs: this.#options.leaseMs,
      fresh: () => (this.#counter += 1),
    });
  }
}

function backoffMs(failures: number): number {
  return Math.min(BACKOFF_MS_MAX, BACKOFF_MS * 2 ** failures);
}

/** Classifies a network error. Only a refused connection proves that the request had no effect. */
function classifyError(error: unknown): AttemptResult {
  const { cause } = error as { readonly cause?: { readonly code?: string } };
  const code = cause?.code ?? (error as Error).name;
  return code === 'ECONNREFUSED' ? { kind: 'nothing', code } : { kind: 'unknown', code };
}

/** Returns the log index in an operation's response, for `log-order.ts`. */
export function entryOf({ answer }: { readonly answer: unknown }): number | undefined {
  return (answer as { readonly output?: { readonly entry?: number } }).output?.entry;
}
