/**
 * Connects a command to the service, and converts client errors to a message and an exit code.
 *
 * The client retries a request until it gets a response. That is useful during an election, but not if no node is
 * running, so a command fails as soon as every address has refused the connection. Once a request may have been sent,
 * retries are left to the client, because only the client tracks whether a command may have been applied.
 */
import type { Command } from 'commander';
import { type CallOptions, type Client, connect, QuorateError } from '../../client/client.ts';
import { realEnvironment } from '../../client/environment.ts';
import { isNeverSent } from '../../client/failures.ts';
import type { Milliseconds } from '../../base/time.ts';
import { type Problem, type ProblemCode, PROBLEMS } from '../../api/wire/problem.ts';
import { CommandError, EXIT } from './exit.ts';
import {
  type ConnectionFlags,
  addConnectionOptions,
  type ExitCallback,
  type OutputFlags,
  awaitAndPrint,
} from './declare.ts';
import type { Invocation, Screen } from './screen.ts';
import { readAddress, readToken, unreachableError } from './node-address.ts';
import { refusalError } from './refusal.ts';
import type { Report } from './report.ts';

/** The timeout of a call, including retries. It is long enough for an election. */
const TIMEOUT_MS: Milliseconds = 15_000;
/** The timeout of a single request to one node. Long logs are fetched in several requests. */
const REQUEST_TIMEOUT_MS: Milliseconds = 30_000;

export interface Service {
  readonly client: Client;
  /** Options to pass to every call. Their signal aborts the call if no node is reachable. */
  readonly call: CallOptions;
  readonly screen: Screen;
  /** The start time of the command, in ms since the epoch. */
  readonly now: number;
}

export interface CommandContext {
  readonly invocation: Invocation;
  readonly ends: ExitCallback;
}

/**
 * Sets `act` as the command's action. `act` receives the service connection, the options and the arguments. Also adds
 * the connection options and the output format option.
 */
export function setServiceAction<Options, Words extends readonly unknown[] = []>(
  command: Command,
  { invocation, ends }: CommandContext,
  act: (service: Service, options: Options & ConnectionFlags, ...words: Words) => Promise<Report>,
): Command {
  return addConnectionOptions(command, invocation).action(() => {
    const options = command.opts<Options & ConnectionFlags & OutputFlags>();
    // The cast is safe because commander has parsed the arguments as declared.
    const words = command.processedArgs as unknown as Words;
    const report = withService(invocation, options, (service) => act(service, options, ...words));
    return ends(awaitAndPrint(invocation, options, report));
  });
}

/** Like `withService`, but without retries, which would hide the first response of the node. */
export function withNode<Result>(
  invocation: Invocation,
  asking: ConnectionFlags,
  work: (service: Service) => Promise<Result>,
): Promise<Result> {
  return withService(invocation, asking, ({ call, ...service }) =>
    work({ ...service, call: { ...call, retry: false, timeoutMs: REQUEST_TIMEOUT_MS } }),
  );
}

/**
 * Connects to the service and runs `work`.
 * @throws CommandError if a request fails or is rejected.
 */
export async function withService<Result>(
  { screen }: Invocation,
  asking: ConnectionFlags,
  work: (service: Service) => Promise<Result>,
): Promise<Result> {
  const connection = new Connection(asking);
  try {
    const { client, call } = connection;
    return await work({ client, call, screen, now: Date.now() });
  } catch (error) {
    throw error instanceof QuorateError ? connection.toCommandError(error) : error;
  }
}

class Connection implements Pick<Service, 'client' | 'call'> {
  readonly client: Client;
  readonly call: CallOptions;
  readonly #count: number;
  readonly #gone = new AbortController();
  /** The addresses that refused the connection, each with the error. */
  readonly #refused = new Map<string, unknown>();
  #sent: unknown;
  #wasConnected = false;

  constructor({ url, token }: ConnectionFlags) {
    const environment = { fetch: this.#fetch.bind(this) };
    const urls = url.map(readAddress);
    this.client = connect(urls, { token: readToken(token), timeoutMs: TIMEOUT_MS, environment });
    this.call = { signal: this.#gone.signal };
    this.#count = new Set(urls.map((address) => new URL(address).origin)).size;
  }

  toCommandError(error: QuorateError): CommandError {
    const { code, detail, problem } = error;
    if (!isKnown(code))
      return new CommandError(hasResponded(error) ? EXIT.finding : EXIT.unreachable, detail);
    // The cast is safe because `problem` has these fields. `PROBLEMS` supplies the status if an older node or the
    // client omits it.
    const refusal = { ...PROBLEMS[code], ...(problem as Partial<Problem>), code, detail };
    return refusalError(refusal, this.#sent);
  }

  async #fetch(...[url, request]: Parameters<typeof fetch>): Promise<Response> {
    this.#sent = typeof request?.body === 'string' ? JSON.parse(request.body) : undefined;
    try {
      const response = await realEnvironment.fetch(url, request);
      this.#wasConnected = true;
      return response;
    } catch (error) {
      this.#note(new URL(url).origin, error);
      throw error;
    }
  }

  #note(origin: string, error: unknown): void {
    if (isNeverSent(error)) this.#refused.set(origin, error);
    else this.#wasConnected = true;
    if (this.#wasConnected || this.#refused.size < this.#count) return;
    this.#gone.abort(unreachableError(this.#refused));
  }
}

/** Reports whether a server responded with a status below 500, even though it is not a Quorate node. */
function hasResponded({ status = 500 }: QuorateError): boolean {
  return status < 500;
}

function isKnown(code: string): code is ProblemCode {
  return Object.hasOwn(PROBLEMS, code);
}
