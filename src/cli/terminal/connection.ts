/**
 * Connects a command to the service, and converts client errors to a message and an exit code.
 *
 * The client retries a request until it gets a response. That is useful during an election, but not if no node is
 * running, so a command fails as soon as every address has refused the connection. Once a request may have been sent,
 * retries are left to the client, because only the client tracks whether a command may have been applied.
 */
import type { Command } from 'commander';
import { type Client, connect, QuorateError } from '../../client/client.ts';
import { isNeverSent } from '../../client/connection/failures.ts';
import { assert } from '../../base/assert.ts';
import type { Milliseconds } from '../../base/time.ts';
import { type Problem, type ProblemCode, PROBLEMS } from '../../api/wire/problem.ts';
import { fetchDirectly } from './direct-fetch.ts';
import { CommandError, EXIT, type Exit } from './exit.ts';
import {
  type ConnectionFlags,
  addConnectionOptions,
  type ExitCallback,
  type OutputFlags,
  awaitAndPrint,
} from './declare.ts';
import type { Invocation } from './screen.ts';
import { readAddress, readToken, unreachableError } from './node-address.ts';
import { addPastOptions, type PastFlags, wantsPast } from './past-options.ts';
import { inPast } from './past-service.ts';
import { refusalError } from './refusal.ts';
import type { Report } from './report.ts';
import type { Service } from './service.ts';

/** The timeout of a call, including retries. It is long enough for an election. */
const TIMEOUT_MS: Milliseconds = 15_000;
/** The timeout of a single request to one node. Long logs are fetched in several requests. */
const REQUEST_TIMEOUT_MS: Milliseconds = 30_000;

/** The client needs an address, although nothing is sent to it. */
const DIRECTORY_URL = 'http://directory.invalid';

export type { Service };

export interface CommandContext {
  readonly invocation: Invocation;
  readonly ends: ExitCallback;
}

/**
 * Sets `act` as the command's action. `act` receives the service connection, the options and the arguments. Also adds
 * the connection options, the output format option, and `--at` if the command reads tables.
 */
export function setServiceAction<Options, Words extends readonly unknown[] = []>(
  command: Command,
  { invocation, ends }: CommandContext,
  act: (
    service: Service,
    options: Options & ConnectionFlags,
    ...words: Words
  ) => Promise<Report | Exit>,
): Command {
  return addConnectionOptions(addPastOptions(command), invocation).action(() => {
    const options = command.opts<Options & ConnectionFlags & OutputFlags & PastFlags>();
    // The cast is safe because commander has parsed the arguments as declared.
    const words = command.processedArgs as unknown as Words;
    const run = (service: Service) => act(service, options, ...words);
    const report = wantsPast(command)
      ? withServiceOrDirectory(invocation, options, (service) => inPast(service, options, run))
      : withService(invocation, options, run);
    return ends(awaitAndPrint(invocation, options, report));
  });
}

/** Like `withService`, but with `--data-dir` the directory of a stopped node answers the reads. */
export async function withServiceOrDirectory<Result>(
  invocation: Invocation,
  { dataDir, group = 'main', ...asking }: ConnectionFlags & PastFlags,
  work: (service: Service) => Promise<Result>,
): Promise<Result> {
  if (dataDir === undefined) return withService(invocation, asking, work);
  assert(invocation.openDirectory !== undefined, 'the program can open directories');
  const directory = await invocation.openDirectory(dataDir, group);
  const connection = new Connection({ url: [DIRECTORY_URL] }, (url) => directory.fetch(url));
  try {
    return await use(invocation, connection, work);
  } finally {
    await directory.close();
  }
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
  invocation: Invocation,
  asking: ConnectionFlags,
  work: (service: Service) => Promise<Result>,
): Promise<Result> {
  return use(invocation, new Connection(asking), work);
}

async function use<Result>(
  { screen }: Invocation,
  connection: Connection,
  work: (service: Service) => Promise<Result>,
): Promise<Result> {
  try {
    const { client, call } = connection;
    return await work({ client, call, screen, now: Date.now() });
  } catch (error) {
    throw error instanceof QuorateError ? connection.toCommandError(error) : error;
  }
}

type InProcess = (url: URL) => Promise<Response>;

class Connection implements Pick<Service, 'client' | 'call'> {
  readonly client: Client;
  readonly call: Service['call'];
  readonly #count: number;
  readonly #gone = new AbortController();
  /** The addresses that refused the connection, each with the error. */
  readonly #refused = new Map<string, unknown>();
  #sent: unknown;
  #wasConnected = false;

  /** @param inProcess answers the requests instead of a node */
  constructor({ url, token }: ConnectionFlags, inProcess?: InProcess) {
    const environment = {
      fetch: inProcess === undefined ? this.#fetch.bind(this) : this.#withoutRetry(inProcess),
    };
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
      const response = await fetchDirectly(url, request);
      this.#wasConnected = true;
      return response;
    } catch (error) {
      this.#note(new URL(url).origin, error);
      throw error;
    }
  }

  /** The client would take an error for a network failure, and try again. */
  #withoutRetry(inProcess: InProcess): typeof fetch {
    return (url) =>
      inProcess(new URL(url)).catch((error: unknown) => {
        this.#gone.abort(error);
        throw error;
      });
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
