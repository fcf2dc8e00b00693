/** A node on a port of this machine, for clients under test, and a network between them that fails when it is told to. */
import { onTestFinished } from 'vitest';
import type {
  Client,
  WorkEvent,
  WorkFilter,
  WorkHandler,
  WorkOptions,
} from '../../src/client/client.ts';
import {
  type Environment,
  realEnvironment,
  type Socket,
} from '../../src/client/connection/environment.ts';
import type { Entry } from '../../src/log/format/command.ts';
import type { Clock } from '../../src/base/time.ts';
import { realClock } from '../../src/base/real-clock.ts';
import { RULES_VERSION } from '../../src/projections/state-machine/rules.ts';
import { type KeyRow, KEYS, KEYS_MAX } from '../../src/projections/state-machine/sessions.ts';
import type { Table } from '../../src/projections/tables/table.ts';
import { type NodeChanges, type RunningNode, startNode } from '../support/api/running-node.ts';

export interface Served extends RunningNode {
  readonly url: string;
}

export async function serveNode(changes?: NodeChanges): Promise<Served> {
  const running = await startNode(changes);
  onTestFinished(async () => {
    // `fetch` opens a new connection for each aborted request, also while the server closes. The server would wait for it.
    const closing = setInterval(() => running.server.server.closeAllConnections(), 20);
    await running.stop().finally(() => clearInterval(closing));
  });
  const url = await running.server.listen({ host: '127.0.0.1', port: 0 });
  return { ...running, url };
}

/** As `serveNode`, with the newest rules version. */
export async function serveUpgradedNode(changes?: NodeChanges): Promise<Served> {
  const node = await serveNode(changes);
  for (let version = 2; version <= RULES_VERSION; version++)
    await node.group.propose({ type: 'raise_rules_version', data: { version } }, 'control');
  return node;
}

/** Fills the table of keys as other callers would, without the time that their commands would take. */
export function fillKeys({ group }: Pick<Served, 'group'>): void {
  const keys = group.machine.tables.of(KEYS) as Table<KeyRow>;
  const { index, at } = group.machine.position;
  while (keys.size < KEYS_MAX) {
    const id = `other\u0000${keys.size}`;
    keys.restore(id, { id, index, print: '', at });
  }
}

/** Collects the entries that a node applies from now on. */
export function entriesOf({ group }: Served): readonly Entry[] {
  const entries: Entry[] = [];
  group.onApplied(({ entry }) => void entries.push(entry));
  return entries;
}

/** A `dial` that passes each frame of the client through `meddle` before it is sent. */
export function meddledWith(meddle: (text: string, socket: Socket) => string): Environment['dial'] {
  return (...address) => {
    const socket = realEnvironment.dial(...address);
    const send = socket.send.bind(socket);
    socket.send = (text) => send(meddle(text, socket));
    return socket;
  };
}

export const noFetch: typeof fetch = () => {
  throw new Error('this client needs no HTTP request');
};

/** A worker that ends with the test. */
export function startWorker(
  quorate: Client,
  handler: WorkHandler,
  { filter = {}, ...options }: WorkOptions & { readonly filter?: WorkFilter } = {},
): { readonly events: WorkEvent[]; readonly stop: () => Promise<void> } {
  const events: WorkEvent[] = [];
  const controller = new AbortController();
  const { signal } = controller;
  const onEvent = (event: WorkEvent) => void events.push(event);
  const running = quorate.work(filter, handler, { node_id: 'n7', signal, onEvent, ...options });
  const stop = (): Promise<void> => {
    controller.abort();
    return running;
  };
  onTestFinished(stop);
  return { events, stop };
}

/** Longer waits are time-outs, which must not pass sooner. */
const PAUSE_MS_MAX = 2_000;

/** Pauses between attempts are over at once. */
export const hurried: Clock = {
  ...realClock,
  after: (delay, task) => realClock.after(delay <= PAUSE_MS_MAX ? 0 : delay, task),
};

/** A request is answered, the request is lost, or its answer is lost. */
export type Fate = 'answered' | 'lost' | 'answer lost';

/** `fetch` over a network that does to each request what comes next, and then nothing bad any more. */
export function failing(fates: Iterable<Fate>): { readonly fetch: typeof fetch; sent: number } {
  const next = fates[Symbol.iterator]();
  const network = {
    sent: 0,
    fetch: async (...request: Parameters<typeof fetch>): Promise<Response> => {
      network.sent += 1;
      const fate = next.next().value ?? 'answered';
      if (fate === 'lost') throw new TypeError('fetch failed', { cause: refused() });
      const response = await fetch(...request);
      if (fate === 'answered') return response;
      await response.arrayBuffer();
      throw new TypeError('fetch failed', { cause: new Error('other side closed') });
    },
  };
  return network;
}

function refused(): Error {
  return Object.assign(new Error('connect ECONNREFUSED'), { code: 'ECONNREFUSED' });
}
