/**
 * What the nodes know of running work beside the log: which workers can be asked for output, and the progress of items.
 *
 * ```
 *  output     reader ─▶ any node ─▶ all nodes ─▶ those that a worker of the machine polls ─▶ the first with output answers
 *  progress   worker ─▶ its node ─▶ all other nodes, five times a second at most; each keeps it in memory
 *
 *  request between nodes   [topic, JSON text, 0]         response   ["ok", JSON text]
 * ```
 *
 * An older node reads the two fields as the name of a group, and responds that it has no such group.
 */
import { z } from 'zod';
import { LruMap } from '../../base/lru-map.ts';
import type { Milliseconds } from '../../base/time.ts';
import {
  OUTPUT_ANSWER,
  type OutputAnswer,
  OutputRead,
  PROGRESS_REPORT,
  type ProgressReport,
  type WorkProgress,
} from '../responses/output.ts';
import type { ServedNode } from './served-node.ts';
import { ANSWER_MS, type Asked, originOf, SILENCES, WorkerMailboxes } from './worker-mailboxes.ts';

/** The number of items whose progress is kept. The one that was reported least recently is dropped. */
const PROGRESS_MAX = 20_000;
const SHARE_MS: Milliseconds = 200;
/** The number of reports in one request between nodes. It fits into a frame. */
const SHARED_MAX = 4000;
const HOP_MS: Milliseconds = 1_000;

const TOPICS = {
  output_read: z.object({ machine: z.string(), read: OutputRead }),
  output_answer: z.object({ machine: z.string(), id: z.string(), answer: OUTPUT_ANSWER }),
  work_progress: z.array(PROGRESS_REPORT.extend({ at: z.number() })),
};
type Topic = keyof typeof TOPICS;
type Payload<Name extends Topic> = z.output<(typeof TOPICS)[Name]>;
type Stamped = Payload<'work_progress'>[number];

/** `older-node`: a node that the worker may be connected to cannot pass requests on. */
export type Relayed = Asked | { readonly kind: 'older-node' };
const RELAYED = z.union([OUTPUT_ANSWER, z.object({ kind: z.enum(SILENCES) })]);
const OLDER_NODE = { kind: 'older-node' } as const;
const ABSENT = { kind: 'absent' } as const;

/** If no worker has the output, the first of these kinds explains it. */
const PRECEDENCE = ['unreadable', 'crowded', 'silent', 'unknown', 'off', 'older-node', 'absent'];

type LiveNode = Pick<ServedNode, 'nodeId' | 'clock' | 'rpc' | 'peering'>;

export class LiveWork {
  readonly mailboxes: WorkerMailboxes;
  readonly #node: LiveNode;
  readonly #progress = new LruMap<Stamped>(PROGRESS_MAX);
  readonly #unshared = new Map<string, Stamped>();
  /** Ends each read that is in progress. */
  readonly #reads = new Set<(answer: Relayed) => void>();
  #cancelShare: (() => void) | undefined;

  constructor(node: LiveNode) {
    this.#node = node;
    this.mailboxes = new WorkerMailboxes(node.clock, node.nodeId);
    this.#handle('output_read', ({ machine, read }) =>
      this.#first(this.mailboxes.ask(machine, read)),
    );
    this.#handle('output_answer', ({ machine, id, answer }) =>
      this.mailboxes.answer(machine, id, answer),
    );
    this.#handle('work_progress', (reports) => reports.forEach((report) => this.#keep(report)));
  }

  /** Asks the workers of a machine for output, whichever node they poll. Never rejects. */
  read(machine: string, read: OutputRead): Promise<Relayed> {
    const within = read.wait_ms + ANSWER_MS + HOP_MS;
    const remote = this.#peers().map((peer) =>
      this.#ask(peer, 'output_read', { machine, read }, within)
        .then((json) => (json === undefined ? OLDER_NODE : RELAYED.parse(json)))
        .catch(() => ABSENT),
    );
    return this.#first([...this.mailboxes.ask(machine, read), ...remote]);
  }

  /** Takes a worker's answer. Behind a load balancer, it may arrive at another node than the one that asked. */
  answer(machine: string, id: string, answer: OutputAnswer): void {
    const origin = originOf(id);
    if (this.#peers().includes(origin))
      this.#tell(origin, 'output_answer', { machine, id, answer });
    else this.mailboxes.answer(machine, id, answer);
  }

  /** Records progress, and passes it on. The caller has checked that the reporter holds the item. */
  report(report: ProgressReport): void {
    const before = this.#progress.get(report.work_id);
    const isRepeated = before !== undefined && isSame(before, report);
    const stamped = { ...report, at: isRepeated ? before.at : this.#node.clock.now() };
    this.#keep(stamped);
    if (this.#unshared.size < SHARED_MAX) this.#unshared.set(report.work_id, stamped);
    this.#shareSoon();
  }

  /** Returns the progress that was reported under this fencing token. */
  progressOf(work_id: string, token: number | null): WorkProgress | undefined {
    const kept = this.#progress.get(work_id);
    if (kept?.token !== token) return undefined;
    return { fraction: kept.fraction, message: kept.message, at: kept.at };
  }

  stop(): void {
    this.#cancelShare?.();
    this.mailboxes.clear();
    for (const settle of this.#reads) settle(ABSENT);
  }

  #keep(report: Stamped): void {
    this.#progress.set(report.work_id, report);
  }

  #shareSoon(): void {
    this.#cancelShare ??= this.#node.clock.after(SHARE_MS, () => {
      const reports = [...this.#unshared.values()];
      this.#unshared.clear();
      this.#cancelShare = undefined;
      // Workers repeat their reports, so a lost request needs no retry.
      for (const peer of this.#peers()) this.#tell(peer, 'work_progress', reports);
    });
  }

  /** Resolves with the first output, or with the best explanation once all have answered. */
  #first(answers: readonly Promise<Relayed>[]): Promise<Relayed> {
    return new Promise((resolve) => {
      const settle = (answer: Relayed): void => {
        this.#reads.delete(settle);
        resolve(answer);
      };
      this.#reads.add(settle);
      for (const answer of answers) void answer.then((one) => one.kind === 'output' && settle(one));
      void Promise.all(answers).then((all) => settle(all.toSorted(byPrecedence)[0] ?? ABSENT));
    });
  }

  #peers(): readonly string[] {
    const links = this.#node.peering?.links() ?? [];
    return links.filter(({ state }) => state === 'up').map(({ node_id }) => node_id);
  }

  #handle<Name extends Topic>(topic: Name, handler: (payload: Payload<Name>) => unknown): void {
    this.#node.rpc?.handle(topic, async (_from, fields) => {
      const payload = TOPICS[topic].parse(JSON.parse(fields.text())) as Payload<Name>;
      return ['ok', JSON.stringify((await handler(payload)) ?? null)];
    });
  }

  /** Resolves with the response, or with undefined if the peer does not know the topic. */
  async #ask<Name extends Topic>(
    nodeId: string,
    topic: Name,
    payload: Payload<Name>,
    within?: Milliseconds,
  ): Promise<unknown> {
    const values = [JSON.stringify(payload), 0];
    const fields = await this.#node.rpc?.askNode({ nodeId }, topic, values, within);
    return fields?.text() === 'ok' ? JSON.parse(fields.text()) : undefined;
  }

  #tell<Name extends Topic>(nodeId: string, topic: Name, payload: Payload<Name>): void {
    this.#ask(nodeId, topic, payload).catch(() => undefined);
  }
}

function isSame(one: ProgressReport, other: ProgressReport): boolean {
  return (['token', 'fraction', 'message'] as const).every((name) => one[name] === other[name]);
}

function byPrecedence(one: Relayed, other: Relayed): number {
  return PRECEDENCE.indexOf(one.kind) - PRECEDENCE.indexOf(other.kind);
}

interface ItemView {
  readonly work_id: string;
  readonly token: number | null;
  readonly expires_in: number | null;
}

/** Adds `progress` to the view of an item that is held and has some. The view of the past has no `live`. */
export function withProgress<View extends ItemView | undefined>(
  { live }: { readonly live?: LiveWork },
  view: View,
): View {
  const progress = isHeld(view) ? live?.progressOf(view.work_id, view.token) : undefined;
  return progress === undefined ? view : { ...view, progress };
}

function isHeld(view: ItemView | undefined): view is ItemView {
  return view !== undefined && view.expires_in !== null;
}
