/**
 * Clients that keep a node busy, and record its responses in a ledger. Some send one HTTP request at a time, and the
 * others share a websocket.
 *
 * Each caller adds, claims and completes items in a loop, with a new key for each command. If its connection breaks,
 * the caller leaves the command doubtful and ends.
 */
import { Agent } from 'node:http';
import { setTimeout as pause } from 'node:timers/promises';
import { until } from '../condition.ts';
import type { KeyedCommand, Ledger } from './ledger.ts';
import { type ProposalResult, HttpProposer, type Proposer, StreamProposer } from './proposer.ts';

export interface LoadOptions {
  readonly ledger: Ledger;
  /** Callers over HTTP. */
  readonly http: number;
  /** Callers over the websocket. */
  readonly pipelined: number;
  /** Bytes of payload in each item of work. */
  readonly bytes?: number;
}

const REFUSED_MS = 20;
const EASED_MS = 150;

let items = 0;

export class Load {
  readonly #options: LoadOptions;
  readonly #agent = new Agent({ keepAlive: true });
  readonly #refusals: ProposalResult[] = [];
  #proposers: readonly Proposer[] = [];
  #callers: Promise<unknown> = Promise.resolve();
  #stopping = false;
  #pauseMs = 0;
  #acknowledged = 0;

  private constructor(options: LoadOptions) {
    this.#options = options;
  }

  static async start(url: string, options: LoadOptions): Promise<Load> {
    const load = new Load(options);
    const http = new HttpProposer(url, load.#agent);
    const stream = options.pipelined === 0 ? undefined : await StreamProposer.connect(url);
    load.#proposers = stream === undefined ? [http] : [http, stream];
    load.#callers = Promise.all([
      ...Array.from({ length: options.http }, () => load.#call(http)),
      ...Array.from({ length: options.pipelined }, () => load.#call(stream ?? http)),
    ]);
    return load;
  }

  /** The number of responses so far, including refusals. */
  get acknowledged(): number {
    return this.#acknowledged;
  }

  /** Responses without an outcome, such as backpressure or a shutdown. */
  get refusals(): readonly ProposalResult[] {
    return this.#refusals;
  }

  async reaches(acknowledged: number): Promise<void> {
    await until(`${acknowledged} responses`, () => this.#acknowledged >= acknowledged, 300_000);
  }

  /** From now on each caller pauses between two items: for a test that needs writes, but not a busy machine. */
  ease(pauseMs = EASED_MS): void {
    this.#pauseMs = pauseMs;
  }

  /** Stops sending. Resolves when every pending request has a response or a broken connection. */
  async stop(): Promise<void> {
    this.#stopping = true;
    await this.#callers;
    for (const proposer of this.#proposers) proposer.close();
    this.#agent.destroy();
  }

  async #call(proposer: Proposer): Promise<void> {
    while (!this.#stopping && (await this.#runItem(proposer)))
      if (this.#pauseMs > 0) await pause(this.#pauseMs);
  }

  /** Pauses after a refusal, so that retries do not starve other callers. Returns false if the connection is gone. */
  async #backOff(result: ProposalResult | undefined): Promise<boolean> {
    if (result !== undefined) await pause(REFUSED_MS);
    return result !== undefined;
  }

  /** @returns false when the connection is gone */
  async #runItem(proposer: Proposer): Promise<boolean> {
    items += 1;
    const work_id = `item-${process.pid}-${items}`;
    const config = { payload: 'x'.repeat(this.#options.bytes ?? 64) };
    const step = (type: string, data: object): Promise<ProposalResult | undefined> =>
      this.#propose(proposer, {
        key: `${work_id}-${type}`,
        via: proposer.via,
        type,
        data: { work_id, ...data },
      });

    const added = await step('add_work', { config });
    if (added?.kind !== 'written') return this.#backOff(added);
    const claimed = await step('claim_work', { node_id: 'worker' });
    if (claimed?.kind !== 'written') return this.#backOff(claimed);
    return (await step('complete_work', { token: claimed.token })) !== undefined;
  }

  async #propose(proposer: Proposer, command: KeyedCommand): Promise<ProposalResult | undefined> {
    try {
      this.#options.ledger.doubt(command);
      const result = await proposer.propose(command);
      this.#record(command, result);
      return result;
    } catch {
      return undefined;
    }
  }

  #record(command: KeyedCommand, result: ProposalResult): void {
    this.#acknowledged += 1;
    if (result.kind === 'refused') this.#refusals.push(result);
    settle(this.#options.ledger, command, result);
  }
}

function settle(ledger: Ledger, command: KeyedCommand, result: ProposalResult): void {
  if (result.kind === 'written')
    ledger.acknowledge({
      ...command,
      index: result.index,
      outcome: result.outcome,
      facts: result.facts,
    });
  else if (result.code !== 'commit-unknown') ledger.withdraw(command);
}

/** Retries each doubtful command once with its original key, and records the result. */
export async function resolveDoubts(url: string, ledger: Ledger): Promise<void> {
  if (ledger.doubtful.length === 0) return;
  const agent = new Agent({ keepAlive: true });
  const http = new HttpProposer(url, agent);
  const stream = await StreamProposer.connect(url);
  await Promise.all(
    ledger.doubtful.map(async (command) => {
      const result = await (command.via === 'http' ? http : stream).propose(command);
      settle(ledger, command, result);
    }),
  );
  stream.close();
  agent.destroy();
}
