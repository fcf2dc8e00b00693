/**
 * Sends the demo's commands through the client. There is one client for each node to begin with, so that commands about one
 * item reach different nodes. A client repeats an unanswered command at the next node with the same key. So the rest of the
 * demo does not notice a killed node.
 *
 * ```
 *  command ─▶ client of the next node in turn ─▶ answered, or refused for good ─▶ ledger ─▶ caller
 * ```
 */
import { randomUUID } from 'node:crypto';
import {
  type Client,
  connect,
  type ConnectOptions,
  QuorateError,
} from '../../src/client/client.ts';
import type { Ledger } from './ledger.ts';
import type { Party, Tokens } from '../../test/support/processes/tokens.ts';

export type Json = Readonly<Record<string, unknown>>;

/** The body of an answer: of a write that was applied, or of a problem. */
export interface Answer {
  readonly isRefused: boolean;
  readonly body: Json;
}

export interface Ask {
  /** The name of the command. */
  readonly type: string;
  readonly body: Json;
  /** The route of a request that does more than propose the command, such as a claim that waits. */
  readonly path?: string;
  /** Whose token is shown; that of the workers unless it is said. */
  readonly by?: Party;
}

/** A busy machine may take long to elect a leader. */
const ANSWER_MS_MAX = 120_000;

/** Somebody who waits for a command that began at or after this moment to be applied. */
interface Watch {
  readonly since: number;
  readonly applied: (at: number) => void;
}

export interface DoorOptions {
  readonly urls: readonly string[];
  readonly tokens: Tokens;
  readonly ledger: Ledger;
  readonly signal: AbortSignal;
  /** For tests. The demo uses the defaults of the client. */
  readonly environment?: ConnectOptions['environment'];
}

export class Door {
  readonly #options: DoorOptions;
  readonly #clients = new Map<string, Client>();
  #commands = 0;
  #answered = 0;
  #watch: Watch | undefined;

  constructor(options: DoorOptions) {
    this.#options = options;
  }

  /** The number of commands that wait for their answer. */
  get inFlight(): number {
    return this.#commands - this.#answered;
  }

  /** Sends a command until it is answered, and enters the answer in the ledger. */
  async command(ask: Ask): Promise<Answer> {
    const { type, by = 'workers' } = ask;
    const { urls, ledger, signal } = this.#options;
    const client = this.#clientOf(by, this.#commands % urls.length);
    this.#commands += 1;
    const key = randomUUID();
    const began = performance.now();
    const answer = await send(client, ask, { key, signal }).then(
      (applied) => ({ isRefused: false, body: applied }),
      refusalIn,
    );
    this.#answered += 1;
    ledger.acknowledged({ key, type }, answer);
    return this.#noted(began, answer);
  }

  /** @returns when the first command was answered as applied that was sent at or after `since` */
  appliedAfter(since: number): Promise<number> {
    return new Promise((applied) => {
      this.#watch = { since, applied };
    });
  }

  #clientOf(by: Party, first: number): Client {
    const name = `${by} ${first}`;
    const found = this.#clients.get(name);
    if (found !== undefined) return found;
    const { urls, tokens, environment } = this.#options;
    const client = connect([...urls.slice(first), ...urls.slice(0, first)], {
      token: tokens[by],
      timeoutMs: ANSWER_MS_MAX,
      environment,
    });
    this.#clients.set(name, client);
    return client;
  }

  #noted(began: number, answer: Answer): Answer {
    const isApplied = !answer.isRefused && typeof answer.body['index'] === 'number';
    if (this.#watch === undefined || !isApplied || began < this.#watch.since) return answer;
    this.#watch.applied(performance.now());
    this.#watch = undefined;
    return answer;
  }
}

/**
 * `propose` shares the client's websocket. With one `fetch` for each command, a real trace saturates the demo's own process,
 * and the failover that it measures is mostly the delay of its own event loop.
 */
async function send(
  client: Client,
  { type, body, path }: Ask,
  { key, signal }: { readonly key: string; readonly signal: AbortSignal },
): Promise<Json> {
  if (path === undefined) return { ...(await client.propose(type, body, { key, signal })) };
  const headers = { 'idempotency-key': key };
  return client.request<Json>({ method: 'POST', path, body, headers }, { signal });
}

/** @throws what is no decision of the service */
function refusalIn(error: unknown): Answer {
  if (!(error instanceof QuorateError) || error.problem['code'] === undefined) throw error;
  return { isRefused: true, body: error.problem };
}
