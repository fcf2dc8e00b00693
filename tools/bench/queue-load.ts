/**
 * Workers over one websocket: each claims a job, and says that it is done together with its next claim. What all of them have
 * to say in a turn is one frame.
 */
import { WebSocket } from 'ws';
import { LoadCounter, ordersReceived } from './load.ts';
import { BENCH_QUEUE } from './workload.ts';

interface Claimed {
  readonly work_id: string;
  readonly token: number;
}

interface Reply {
  readonly kind: string;
  /** A worker's name: the answer to its claim. A number: a job is completed. */
  readonly ref: string | number;
  readonly index: number;
  readonly results?: readonly Claimed[];
  readonly problem?: unknown;
}

const counter = new LoadCounter(await ordersReceived());
const { urls, inFlight } = counter.orders;
const address = `${urls[0]!.replace(/^http/, 'ws')}/v1/stream?group=main&after=none&answers=brief`;
const socket = new WebSocket(address, { perMessageDeflate: false });

function claim(worker: string): object {
  const data = { node_id: worker, filter: { queues: [BENCH_QUEUE] } };
  return { kind: 'propose', ref: worker, type: 'claim_work', data };
}

/** What a worker says when it was given a job, which is done at once. */
function done(worker: string, { work_id, token }: Claimed): readonly object[] {
  const { ref, command } = counter.next();
  const data = { ...command.data, work_id, token };
  return [{ kind: 'propose', ref, type: command.type, data }, claim(worker)];
}

function take({ kind, ref, index, results, problem }: Reply): readonly object[] {
  if (kind === 'refused') counter.refused(JSON.stringify(problem));
  if (kind !== 'proposed') return [];
  if (typeof ref === 'string') return claimed(ref, results);
  counter.answered(ref, index);
  return [];
}

function claimed(worker: string, results: Reply['results']): readonly object[] {
  const [job] = results ?? [];
  if (job === undefined) throw new Error('no jobs are left: raise --jobs, or lower --seconds');
  return done(worker, job);
}

socket.on('open', () => {
  const workers = Array.from({ length: inFlight }, (_, at) => `worker-${at}`);
  socket.send(JSON.stringify(workers.map(claim)));
  counter.runClock();
});
socket.on('message', (data: Buffer) => {
  const said = JSON.parse(data.toString('utf8')) as Reply | readonly Reply[];
  const messages = [said].flat().flatMap((reply) => take(reply));
  if (messages.length > 0) socket.send(JSON.stringify(messages));
});
socket.on('error', () => undefined);
socket.on('close', () => counter.end());
