/**
 * The service as a command uses it: the client, with failures told as one line and an exit code.
 *
 * The client repeats a request until there is an answer. That is right while a leader is elected, but nobody wants to
 * wait where no node runs at all: the command ends as soon as every address has refused the connection. Once a request
 * may have been sent, the client decides, since only it can tell whether a command may have been applied.
 */
import type { Command } from 'commander';
import { type CallOptions, type Client, connect, QuorateError } from '../../client/client.ts';
import { isNeverSent, reasonOf } from '../../client/failures.ts';
import type { Milliseconds } from '../../base/time.ts';
import { type Problem, type ProblemCode, PROBLEMS } from '../../api/wire/problem.ts';
import { CommandFault, EXIT } from './exit.ts';
import { type Asking, asksNode, type Ends, type Reporting, shown } from './declare.ts';
import type { Invocation, Screen } from './screen.ts';
import { readAddress, readToken, unreachable } from './node-address.ts';
import { refusedBy } from './refusal.ts';
import type { Report } from './report.ts';

/** Long enough for an election. */
const TIMEOUT_MS: Milliseconds = 15_000;
/** How long one node may take to answer. A long log is asked for in parts. */
const ANSWER_MS_MAX: Milliseconds = 30_000;

export interface Service {
  readonly client: Client;
  /** Belongs to every call: it ends the call where no node can be reached. */
  readonly call: CallOptions;
  readonly screen: Screen;
  /** When the command was given. */
  readonly now: number;
}

export interface Surroundings {
  readonly invocation: Invocation;
  readonly ends: Ends;
}

/**
 * Says what a declared command does with the service: `act` gets the options and the arguments of the command. Adds
 * the options that choose the service and the form of the output.
 */
export function acts<Options, Words extends readonly unknown[] = []>(
  command: Command,
  { invocation, ends }: Surroundings,
  act: (service: Service, options: Options & Asking, ...words: Words) => Promise<Report>,
): Command {
  return asksNode(command, invocation).action(() => {
    const options = command.opts<Options & Asking & Reporting>();
    // Commander has read them as the declaration says.
    const words = command.processedArgs as unknown as Words;
    const report = askService(invocation, options, (service) => act(service, options, ...words));
    return ends(shown(invocation, options, report));
  });
}

/** As `askService`, but one node is asked, and its first answer counts: repetitions would hide what it says. */
export function askNode<Result>(
  invocation: Invocation,
  asking: Asking,
  work: (service: Service) => Promise<Result>,
): Promise<Result> {
  return askService(invocation, asking, ({ call, ...service }) =>
    work({ ...service, call: { ...call, retry: false, timeoutMs: ANSWER_MS_MAX } }),
  );
}

/** @throws CommandFault for whatever goes wrong between here and the service */
export async function askService<Result>(
  { screen }: Invocation,
  asking: Asking,
  work: (service: Service) => Promise<Result>,
): Promise<Result> {
  const connection = new Connection(asking);
  try {
    const { client, call } = connection;
    return await work({ client, call, screen, now: Date.now() });
  } catch (error) {
    throw error instanceof QuorateError ? connection.faultOf(error) : error;
  }
}

class Connection implements Pick<Service, 'client' | 'call'> {
  readonly client: Client;
  readonly call: CallOptions;
  readonly #count: number;
  readonly #gone = new AbortController();
  /** Addresses that took no connection, with the reason. */
  readonly #refused = new Map<string, string>();
  #sent: unknown;
  #wasConnected = false;

  constructor({ url, token }: Asking) {
    const environment = { fetch: this.#fetch.bind(this) };
    const urls = url.map(readAddress);
    this.client = connect(urls, { token: readToken(token), timeoutMs: TIMEOUT_MS, environment });
    this.call = { signal: this.#gone.signal };
    this.#count = new Set(urls.map((address) => new URL(address).origin)).size;
  }

  faultOf(error: QuorateError): CommandFault {
    const { code, detail, problem } = error;
    if (!isKnown(code))
      return new CommandFault(hasAnswered(error) ? EXIT.finding : EXIT.unreachable, detail);
    // A problem has these members; older nodes and the client may leave the status out.
    const refusal = { ...PROBLEMS[code], ...(problem as Partial<Problem>), code, detail };
    return refusedBy(refusal, this.#sent);
  }

  async #fetch(...[url, request]: Parameters<typeof fetch>): Promise<Response> {
    this.#sent = typeof request?.body === 'string' ? JSON.parse(request.body) : undefined;
    try {
      const response = await fetch(url, request);
      this.#wasConnected = true;
      return response;
    } catch (error) {
      this.#note(new URL(url).origin, reasonOf(error));
      throw error;
    }
  }

  #note(origin: string, reason: string): void {
    if (isNeverSent(reason)) this.#refused.set(origin, reason);
    else this.#wasConnected = true;
    if (this.#wasConnected || this.#refused.size < this.#count) return;
    this.#gone.abort(unreachable(this.#refused));
  }
}

/** Something is there, though it is no node. */
function hasAnswered({ status = 500 }: QuorateError): boolean {
  return status < 500;
}

function isKnown(code: string): code is ProblemCode {
  return Object.hasOwn(PROBLEMS, code);
}
