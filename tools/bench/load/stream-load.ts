/**
 * Load over websockets, one to each of the nodes it is told: proposals or reads, pipelined, so many in flight or so many
 * a second, all of a turn in one frame.
 */
import { WebSocket } from 'ws';
import { requestOf } from './http-request.ts';
import { LoadCounter, type Numbered, ordersReceived } from './load.ts';

interface Reply {
  readonly kind: string;
  readonly ref: number;
  readonly index: number;
  readonly problem: unknown;
}

const counter = new LoadCounter(await ordersReceived());
const { urls, inFlight, rate, workload } = counter.orders;
/** The load wants to know where its commands stand, as etcd tells of a put: not entries, nor what it said itself. */
const QUIET = 'group=main&after=none&answers=brief';
const ANSWERS = ['proposed', 'got', 'refused'];

const asked = workload.startsWith('get_') ? read : proposal;

function proposal({ ref, command }: Numbered): string {
  return `{"kind":"propose","ref":${ref},${JSON.stringify(command).slice(1)}`;
}

function read({ ref, command }: Numbered): string {
  return `{"kind":"get","ref":${ref},"path":${JSON.stringify(requestOf(command).path)}}`;
}

/** Sends `count` messages as one frame. */
function send(socket: WebSocket, count: number): void {
  const messages: string[] = [];
  for (let at = 0; at < count && !counter.isExhausted; at++) messages.push(asked(counter.next()));
  if (messages.length > 0) socket.send(`[${messages.join(',')}]`);
  else if (counter.isAnswered) for (const one of sockets) one.close();
}

/** @returns how many messages this one answers */
function take({ kind, ref, index, problem }: Reply): number {
  if (!ANSWERS.includes(kind)) return 0;
  if (kind === 'refused') counter.refused(JSON.stringify(problem));
  else counter.answered(ref, index);
  return 1;
}

let [open, closed, turn] = [0, 0, 0];
const sockets = urls.map((url, place) => {
  const address = `${url.replace(/^http/, 'ws')}/v1/stream?${QUIET}`;
  const socket = new WebSocket(address, { perMessageDeflate: false });
  socket.on('open', () => {
    open += 1;
    if (rate === null) send(socket, Math.floor((inFlight + urls.length - 1 - place) / urls.length));
    if (open === urls.length) begin();
  });
  socket.on('message', (data: Buffer) => {
    const said = JSON.parse(data.toString('utf8')) as Reply | readonly Reply[];
    const replies: readonly Reply[] = Array.isArray(said) ? said : [said as Reply];
    const answered = replies.reduce((sum, reply) => sum + take(reply), 0);
    if (answered > 0 && rate === null) send(socket, answered);
  });
  socket.on('error', () => undefined);
  socket.on('close', () => {
    closed += 1;
    if (closed === urls.length) counter.end();
  });
  return socket;
});

function begin(): void {
  counter.runClock();
  if (rate === null) return;
  counter.keepRate(rate, (due) => {
    const messages = due.map((moment) => asked(counter.next(moment)));
    sockets[turn++ % sockets.length]!.send(`[${messages.join(',')}]`);
  });
}
