/**
 * Sends the demo's commands, and records the responses in the ledger. Successive commands start at different nodes. The
 * client retries at the next node with the same idempotency key, so callers do not notice a killed node.
 */
import { randomUUID } from 'node:crypto';
import {
  type Client,
  connect,
  type ConnectOptions,
  QuorateError,
} from '../../src/client/client.ts';
import type { Answer, Json, Ledger } from './ledger.ts';
import type { Party, Tokens } from '../../test/support/processes/tokens.ts';

export interface CommandRequest {
  /** The name of the command. */
  readonly type: string;
  readonly body: Json;
  /** The route of a request that does more than propose the command, such as a claim that waits. */
  readonly path?: string;
  /** The party whose access token is sent. Default: the workers. */
  readonly by?: Party;
}

/** A busy machine may take long to elect a leader. */
const TIMEOUT_MS = 120_000;

/** A pending call of `appliedAfter`. */
interface Watch {
  readonly since: number;
  readonly applied: (at: number) => void;
}

export interface CommandSenderOptions {
  readonly urls: readonly string[];
  readonly tokens: Tokens;
  readonly ledger: Ledger;
  readonly signal: AbortSignal;
  /** For tests. The demo uses the defaults of the client. */
  readonly environment?: ConnectOptions['environment'];
}

export class CommandSender {
  readonly #options: CommandSenderOptions;
  readonly #clients = new Map<string, Client>();
  #commands = 0;
  #answered = 0;
  #watch: Watch | undefined;

  constructor(options: CommandSenderOptions) {
    this.#options = options;
  }

  /** The number of commands that wait for a response. */
  get inFlight(): number {
    return this.#commands - this.#answered;
  }

  /** Sends a command with retries, and records the response in the ledger. */
  async command(request: CommandRequest): Promise<Answer> {
    const { type, by = 'workers' } = request;
    const { urls, ledger, signal } = this.#options;
    const client = this.#clientOf(by, this.#commands % urls.length);
    this.#commands += 1;
    const key = randomUUID();
    const began = performance.now();
    const answer = await send(client, request, { key, signal }).then(
      (applied) => ({ isRefused: false, body: applied }),
      refusalIn,
    );
    this.#answered += 1;
    ledger.acknowledged({ key, type }, answer);
    return this.#notifyWatch(began, answer);
  }

  /** Resolves with the time of the first successful response to a command sent at or after `since`. */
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
      timeoutMs: TIMEOUT_MS,
      environment,
    });
    this.#clients.set(name, client);
    return client;
  }

  #notifyWatch(began: number, answer: Answer): Answer {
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
  { type, body, path }: CommandRequest,
  { key, signal }: { readonly key: string; readonly signal: AbortSignal },
): Promise<Json> {
  if (path === undefined) return { ...(await client.propose(type, body, { key, signal })) };
  const headers = { 'idempotency-key': key };
  return client.request<Json>({ method: 'POST', path, body, headers }, { signal });
}

/** Converts a refusal by the service into a response. Rethrows any other error. */
function refusalIn(error: unknown): Answer {
  if (!(error instanceof QuorateError) || error.problem['code'] === undefined) throw error;
  return { isRefused: true, body: error.problem };
}
