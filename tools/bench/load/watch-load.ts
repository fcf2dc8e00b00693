/**
 * Adds items at a fixed rate, and follows their queues over `inFlight` websockets, as watches or as subscriptions. One
 * process does both, so that one clock times each change from the moment at which its write was due.
 *
 * The process fails unless every websocket gets each item of its queue once and in order.
 */
import { once } from 'node:events';
import { WebSocket } from 'ws';
import { until } from '../../../test/support/condition.ts';
import { Histogram } from '../harness/histogram.ts';
import { LoadCounter, receiveOrders, sendToParent } from './load.ts';
import { jobNumber, SPREAD_QUEUES, spreadQueue } from './workload.ts';

interface Item {
  readonly kind?: string;
  readonly key?: string;
  readonly data?: { readonly work_id?: string };
}

interface Frame {
  readonly kind: string;
  readonly ref: number;
  readonly index: number;
  readonly items?: readonly Item[];
}

const FOLLOWERS = {
  watch: {
    query: (queue: string) => `watch=${encodeURIComponent(`/v1/work?queue=${queue}`)}`,
    idOf: ({ key }: Item) => key,
  },
  subscription: {
    query: (queue: string) => `after=head&fact=work_added&subject=queue:${queue}`,
    idOf: ({ data }: Item) => data?.work_id,
  },
};
export type Follower = keyof typeof FOLLOWERS;

const FAULTS = ['refused', 'error', 'goaway', 'reset'];

const orders = await receiveOrders();
const { urls, inFlight, warmUpMs, measuredMs } = orders;
const rate = orders.rate!;
const follower = FOLLOWERS[orders.workload as Follower];
const counter = new LoadCounter({ ...orders, workload: 'spread_work' });
const firstMeasured = Math.round((warmUpMs * rate) / 1000);
const writes = firstMeasured + Math.round((measuredMs * rate) / 1000);
const dueAt: number[] = [];
const latencies = new Histogram();

function rejectFault(step: Frame | Item): void {
  if (FAULTS.includes(step.kind ?? '')) throw new Error(`the node sent ${JSON.stringify(step)}`);
}

function open(query: string, receive: (frame: Frame) => void): WebSocket {
  const address = `${urls[0]!.replace(/^http/, 'ws')}/v1/stream?${query}`;
  const socket = new WebSocket(address, { perMessageDeflate: false });
  socket.on('message', (data: Buffer) => {
    for (const frame of [JSON.parse(data.toString()) as Frame | Frame[]].flat()) {
      rejectFault(frame);
      receive(frame);
    }
  });
  return socket;
}

/** Follows one queue. Resolves with a function that tells whether all its items have arrived. */
async function follow(position: number): Promise<() => boolean> {
  let expected = position % SPREAD_QUEUES;
  const socket = open(follower.query(spreadQueue(position)), ({ items = [] }) => {
    for (const item of items) {
      rejectFault(item);
      const id = follower.idOf(item);
      if (id === undefined) continue;
      if (jobNumber(id) !== expected) throw new Error(`got ${id} instead of item ${expected}`);
      if (expected >= firstMeasured) latencies.record(performance.now() - dueAt[expected]!);
      expected += SPREAD_QUEUES;
    }
  });
  await once(socket, 'message');
  return () => expected >= writes;
}

function nextProposal(due: number): object {
  const { ref, command } = counter.next(due);
  dueAt[ref] = due;
  return { kind: 'propose', ref, ...command };
}

const followers: (() => boolean)[] = [];
for (let position = 0; position < inFlight; position++) followers.push(await follow(position));
const writer = open('after=none&answers=brief', ({ kind, ref, index }) => {
  if (kind === 'proposed') counter.answered(ref, index);
});
await once(writer, 'open');
counter.keepRate(rate, (due) => {
  const proposals = due.slice(0, writes - dueAt.length).map(nextProposal);
  if (proposals.length > 0) writer.send(JSON.stringify(proposals));
});

await until('the warm-up is over', () => dueAt.length > firstMeasured);
const [cpu, started] = [process.cpuUsage(), performance.now()];
sendToParent({ kind: 'measuring' });
await until('every change has arrived', () => followers.every((isComplete) => isComplete()));
const used = process.cpuUsage(cpu);
sendToParent({
  kind: 'measured',
  done: writes - firstMeasured,
  elapsedMs: performance.now() - started,
  cpu: (used.user + used.system) / 1e6,
  latencies: latencies.toJSON(),
});
