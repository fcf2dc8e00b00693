/**
 * Sends pipelined proposals or reads over one websocket for each URL, at a fixed concurrency or rate. Messages that are
 * due together share a frame.
 */
import { WebSocket } from 'ws';
import { requestOf } from './http-request.ts';
import { LoadCounter, type Numbered, receiveOrders } from './load.ts';

interface Reply {
  readonly kind: string;
  readonly ref: number;
  readonly index: number;
  readonly problem: unknown;
}

const counter = new LoadCounter(await receiveOrders());
const { urls, inFlight, rate, workload } = counter.orders;
/** Requests no log entries and brief responses, which are comparable to etcd's response to a put. */
const QUERY = 'group=main&after=none&answers=brief';
const ANSWERS = ['proposed', 'got', 'refused'];

const encode = workload.startsWith('get_') ? read : proposal;

function proposal({ ref, command }: Numbered): string {
  return `{"kind":"propose","ref":${ref},${JSON.stringify(command).slice(1)}`;
}

function read({ ref, command }: Numbered): string {
  return `{"kind":"get","ref":${ref},"path":${JSON.stringify(requestOf(command).path)}}`;
}

/** Sends `count` messages as one frame. */
function send(socket: WebSocket, count: number): void {
  const messages: string[] = [];
  for (let at = 0; at < count && !counter.isExhausted; at++) messages.push(encode(counter.next()));
  if (messages.length > 0) socket.send(`[${messages.join(',')}]`);
  else if (counter.isAnswered) for (const one of sockets) one.close();
}

/** Records a reply. Returns 1 if it completes a request, and otherwise 0. */
function recordReply({ kind, ref, index, problem }: Reply): number {
  if (!ANSWERS.includes(kind)) return 0;
  if (kind === 'refused') counter.refused(JSON.stringify(problem));
  else counter.answered(ref, index);
  return 1;
}

let [open, closed, turn] = [0, 0, 0];
const sockets = urls.map((url, position) => {
  const address = `${url.replace(/^http/, 'ws')}/v1/stream?${QUERY}`;
  const socket = new WebSocket(address, { perMessageDeflate: false });
  socket.on('open', () => {
    open += 1;
    if (rate === null)
      send(socket, Math.floor((inFlight + urls.length - 1 - position) / urls.length));
    if (open === urls.length) begin();
  });
  socket.on('message', (data: Buffer) => {
    const parsed = JSON.parse(data.toString('utf8')) as Reply | readonly Reply[];
    const replies: readonly Reply[] = Array.isArray(parsed) ? parsed : [parsed as Reply];
    const answered = replies.reduce((sum, reply) => sum + recordReply(reply), 0);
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
    const messages = due.map((moment) => encode(counter.next(moment)));
    sockets[turn++ % sockets.length]!.send(`[${messages.join(',')}]`);
  });
}
