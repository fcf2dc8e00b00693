/**
 * Simulated clients that record a history. Each runs one operation at a time, on a random object at a random node, and
 * may retry with the same deduplication key. They share their workload with the clients of real clusters.
 */
import { type Command, type DedupKey } from '../../../../src/log/format/command.ts';
import { toWriteResult } from '../../../../src/api/endpoint/proposal.ts';
import { now } from '../../../../src/api/endpoint/query.ts';
import { problem } from '../../../../src/api/wire/problem.ts';
import { lockView } from '../../../../src/projections/locks/lock-queries.ts';
import { queueView, workView } from '../../../../src/projections/work-queue/queries.ts';
import type { ProposalResponse } from '../../../../src/protocols/group/proposal-response.ts';
import type { Operation } from '../../linearizability/history.ts';
import {
  type Members,
  type AttemptResult,
  meaningOf,
  type HttpRequest,
  questionOf,
  type Reply,
  SERVED,
} from '../../linearizability/questions.ts';
import { keysOf, pick, type Wisher, wisher } from '../../linearizability/wishes.ts';
import type { Chance } from '../raft-core/chance.ts';
import type { Running, SimulatedNode } from './node.ts';
import type { Cluster } from './cluster.ts';

const RETRIES_MAX = 3;
const TIMEOUT_MS = 1_500;
const BACKOFF_MS = 30;
const BACKOFF_MS_MAX = 500;
/** The longest one-way delay between a client and a node. */
const DELAY_MS_MAX = 2;
/** The share of clients that use a session instead of idempotency keys. */
const SESSIONS = 0.4;

/** An operation, with the deduplication key that all its attempts share. */
interface Asked {
  readonly client: string;
  readonly key: string;
  readonly input: unknown;
  readonly once: DedupKey | undefined;
}

export class Clients {
  readonly #cluster: Cluster;
  readonly #chance: Chance;
  readonly #slots: readonly string[];
  /** The generation of each slot. It advances when the slot's object has ended. */
  readonly #generations = new Map<string, number>();
  readonly #operations = new Map<number, Operation>();
  #called = 0;
  #counter = 0;
  #busy = 0;
  #stopped = false;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#chance = cluster.chance.named('clients');
    this.#slots = keysOf(cluster.plan.objects, SERVED);
    for (let client = 1; client <= cluster.plan.clients; client += 1) void this.#run(`c${client}`);
  }

  /** Stops new operations. */
  stop(): void {
    this.#stopped = true;
  }

  /** Whether all clients have finished. */
  get isQuiet(): boolean {
    return this.#busy === 0;
  }

  history(): readonly Operation[] {
    return [...this.#operations.values()];
  }

  /** Proposes a command at a node, outside the history. Returns undefined on a timeout. */
  async command(node: SimulatedNode, command: Command): Promise<Reply | undefined> {
    return this.#send(node, (running) => this.#propose(node, running, command));
  }

  async #run(client: string): Promise<void> {
    this.#busy += 1;
    const chance = this.#chance.named(client);
    const wishers = new Map<string, Wisher>();
    const dedupKeys = new DedupKeys(client, chance.happens(SESSIONS));
    await this.#cluster.sleep(chance.between(200, 900));
    let failures = 0;
    while (!this.#stopped) {
      if (dedupKeys.wantsSession) dedupKeys.session = await this.#openSession(client, chance);
      const slot = pick(chance.unit, this.#slots);
      const key = `${slot}.${this.#generations.get(slot) ?? 0}`;
      const wishes = wishers.get(key) ?? this.#wisher(client, key, chance);
      wishers.set(key, wishes);
      const input = wishes.next();
      const isRead = questionOf(key, input).method === 'GET';
      const asked = { client, key, input, once: isRead ? undefined : dedupKeys.next() };
      const isAnswered = await this.#operate(asked, wishes, chance);
      failures = isAnswered ? 0 : failures + 1;
      await this.#cluster.sleep(
        isAnswered ? chance.between(0, this.#cluster.plan.thinking) : backoffMs(failures),
      );
    }
    this.#busy -= 1;
  }

  /** Returns the id of a new session, or undefined on failure. A session whose response was lost stays unused. */
  async #openSession(client: string, chance: Chance): Promise<number | undefined> {
    const node = chance.pick(this.#cluster.nodes);
    const reply = await this.command(node, { type: 'open_session', data: {}, actor: client });
    return reply?.status === 200 ? reply.members.index : undefined;
  }

  /** Runs and records one operation. Returns whether it got a definite result. */
  async #operate(asked: Asked, wishes: Wisher, chance: Chance): Promise<boolean> {
    const { client, key, input, once } = asked;
    this.#called += 1;
    const id = this.#called;
    const at = (): number => Math.round(this.#cluster.loop.now * 1000);
    const operation: Operation = {
      id,
      client,
      key,
      input: this.#cluster.plan.isTimeSure ? input : withoutLease(input),
      calledAt: at(),
      answer: { kind: 'open' },
      once: once === undefined ? undefined : JSON.stringify(once),
    };
    this.#operations.set(id, operation);
    const result = await this.#sendWithRetries(asked, chance);
    this.#cluster.story.figures.count(`operation ${result.kind}`);
    this.#cluster.note(
      () => `${client} ${key} ${JSON.stringify(input)}: ${JSON.stringify(result)}`,
    );
    if (result.kind === 'answer') {
      const { output } = result;
      this.#operations.set(id, { ...operation, answer: { kind: 'answered', at: at(), output } });
      this.#noteEnd(key, output);
      wishes.heard(input, output);
    } else if (result.kind === 'nothing') this.#operations.delete(id);
    else wishes.heard(input, undefined);
    return result.kind === 'answer';
  }

  /** Sends the request until it gets a definite result or runs out of attempts. */
  async #sendWithRetries(asked: Asked, chance: Chance): Promise<AttemptResult> {
    const request = questionOf(asked.key, asked.input);
    let isUnknown = false;
    let code = '';
    const attempts = 1 + chance.below(RETRIES_MAX + 1);
    for (let attempt = 1; attempt <= attempts; attempt += 1) {
      const reply = await this.#send(chance.pick(this.#cluster.nodes), (running, node) =>
        request.method === 'GET'
          ? read(running, request)
          : this.#propose(node, running, commandFor(asked, request)),
      );
      const result =
        reply === undefined
          ? ({ kind: 'unknown', code: 'silence' } as const)
          : meaningOf(asked.key, asked.input, reply);
      if (result.kind === 'answer') return result;
      ({ code } = result);
      isUnknown ||= result.kind === 'unknown';
      await this.#cluster.sleep(backoffMs(attempt));
    }
    const isOpen = isUnknown && request.method !== 'GET';
    return { kind: isOpen ? 'unknown' : 'nothing', code };
  }

  /** Sends one request. Returns undefined on a timeout. */
  #send(
    node: SimulatedNode,
    serve: (running: Running, node: SimulatedNode) => Promise<Reply>,
  ): Promise<Reply | undefined> {
    const { loop } = this.#cluster;
    const way = (): number => this.#chance.between(0.1, DELAY_MS_MAX);
    return new Promise((resolve) => {
      loop.after(TIMEOUT_MS, () => resolve(undefined));
      loop.after(way(), () => {
        const { running, life } = node;
        // The node is down, so the request has no effect.
        if (!node.isUp || running === undefined)
          return loop.after(way(), () => resolve(refusal('no-leader')));
        return life.run(() => {
          void serve(running, node).then((reply) =>
            life.later(0, () => loop.after(way(), () => resolve(reply))),
          );
        });
      });
    });
  }

  async #propose(node: SimulatedNode, { main }: Running, command: Command): Promise<Reply> {
    const rule = main.machine.command(command.type);
    if (rule === undefined) throw new Error(`no command ${command.type}`);
    const data = rule.schema.parse(command.data);
    const complete = { ...command, data };
    const answer: ProposalResponse = await main.propose(complete, rule.traffic);
    if (!node.isUp) return new Promise(() => undefined);
    this.#cluster.answered(node, complete, answer);
    const { kind, ...rest } = toWriteResult(answer);
    if (kind === 'written' && 'written' in rest)
      return { status: 200, members: rest.written as Members };
    const found = (rest as { readonly problem: ReturnType<typeof problem> }).problem;
    return { status: found.status, members: found };
  }

  #noteEnd(key: string, output: { readonly kind?: string }): void {
    const [slot = '', life = ''] = key.split('.');
    if (output.kind === 'over' || output.kind === 'illegal')
      this.#generations.set(slot, Number(life) + 1);
  }

  #wisher(client: string, key: string, chance: Chance): Wisher {
    return wisher(key, {
      client,
      random: chance.unit,
      leaseMs: this.#cluster.plan.leaseMs,
      fresh: () => (this.#counter += 1),
    });
  }
}

/** Generates a client's deduplication keys: idempotency keys, or the sequence numbers of a session. */
class DedupKeys {
  readonly #client: string;
  readonly #bySession: boolean;
  #counter = 0;
  session: number | undefined;

  constructor(client: string, bySession: boolean) {
    this.#client = client;
    this.#bySession = bySession;
  }

  get wantsSession(): boolean {
    return this.#bySession && this.session === undefined;
  }

  next(): DedupKey {
    this.#counter += 1;
    return this.session === undefined
      ? { key: `${this.#client}-${this.#counter}`, print: String(this.#counter) }
      : { session: this.session, seq: this.#counter };
  }
}

/** Sets the lease to zero, so that the model allows it to expire at any time. */
function withoutLease(input: unknown): unknown {
  return 'lease_ms' in (input as object) ? { ...(input as object), lease_ms: 0 } : input;
}

function backoffMs(failures: number): number {
  return Math.min(BACKOFF_MS_MAX, BACKOFF_MS * 2 ** failures);
}

function refusal(code: 'no-leader' | 'not-found'): Reply {
  const found = problem(code, 'as simulated');
  return { status: found.status, members: found };
}

/** Translates an HTTP request into the command that its route would propose. */
function commandFor(
  { client, once }: Asked,
  { method, path, headers, body }: HttpRequest,
): Command {
  const url = new URL(path, 'http://node');
  const [, , concept = '', id = '', verb] = url.pathname.split('/');
  const inQuery = Object.fromEntries(
    [...url.searchParams].map(([name, value]) => [name, name === 'token' ? Number(value) : value]),
  );
  const data = { ...body, ...inQuery };
  const marked = { actor: client, once };
  if (concept === 'locks') {
    const type =
      verb === 'renew' ? 'renew_lock' : method === 'PUT' ? 'acquire_lock' : 'release_lock';
    return { type, data: { ...data, name: id }, ...marked };
  }
  if (concept === 'queues')
    return {
      type: 'set_queue',
      data: { ...data, queue: id },
      if_index: conditionIn(headers),
      ...marked,
    };
  if (id === '') return { type: 'add_work', data, ...marked };
  if (id === 'claim') return { type: 'claim_work', data, ...marked };
  return { type: `${verb}_work`, data: { ...data, work_id: id }, ...marked };
}

function conditionIn(headers: HttpRequest['headers'] = {}): number | undefined {
  if (headers['if-none-match'] !== undefined) return 0;
  const wanted = headers['if-match'];
  return wanted === undefined ? undefined : Number(wanted.replaceAll('"', ''));
}

/** A linearizable read, as the API gives it. */
async function read({ main }: Running, { path }: HttpRequest): Promise<Reply> {
  const point = await main.read();
  if (point.kind === 'refused') return refusal('no-leader');
  const [, , concept, id = ''] = path.split('/');
  const { tables } = main.machine;
  const moment = now(main);
  const view =
    concept === 'locks'
      ? lockView(tables, moment, id)
      : concept === 'queues'
        ? queueView(tables, id)
        : workView(tables, moment, id);
  return view === undefined ? refusal('not-found') : { status: 200, members: view };
}
