/**
 * Sends writes at a fixed rate to each node in turn. On the parent's request, this process also signals the leader or
 * requests a leadership transfer, so that the fault and the recovery are timed on one clock.
 *
 * A request is abandoned after half a second, because etcd blocks a write to a dead leader for seconds.
 */
import { Agent, request } from 'node:http';
import { indexIn, requestOf, termIn } from './http-request.ts';
import { LoadCounter, type Numbered, receiveOrders, sendToParent } from './load.ts';

export type Strike =
  | { readonly kind: 'signal'; readonly pid: number; readonly signal: 'SIGKILL' | 'SIGSTOP' }
  | { readonly kind: 'ask'; readonly url: string };

export type FailoverOrder =
  | { readonly kind: 'urls'; readonly urls: readonly string[] }
  | { readonly kind: 'strike'; readonly strike: Strike }
  | { readonly kind: 'end' };

/** The outage being measured: its start, the term before it, and the longest gap between acknowledgements. */
interface Outage {
  readonly at: number;
  readonly term: number;
  quietSince: number;
  gapMs: number;
}

const ANSWER_MS_MAX = 500;

const counter = new LoadCounter(await receiveOrders());
const agent = new Agent({ keepAlive: true });
let { urls } = counter.orders;
let [turn, term] = [0, 0];
let outage: Outage | undefined;

function send(numbered: Numbered): void {
  const { method, path, body } = requestOf(numbered.command);
  const url = `${urls[turn++ % urls.length]}${path}`;
  const began = performance.now();
  const headers = { 'content-type': 'application/json', 'content-length': Buffer.byteLength(body) };
  const outgoing = request(url, { agent, method, headers }, (response) => {
    const pieces: Buffer[] = [];
    response.on('data', (piece: Buffer) => pieces.push(piece));
    response.on('error', () => undefined);
    response.on('end', () => {
      clearTimeout(timeout);
      const answer = Buffer.concat(pieces).toString('utf8');
      if (response.statusCode !== 200) return counter.refused(answer);
      counter.answered(numbered.ref, indexIn(answer));
      onAcknowledged(began, termIn(answer));
    });
  });
  const timeout = setTimeout(() => outgoing.destroy(), ANSWER_MS_MAX);
  outgoing.on('close', () => clearTimeout(timeout));
  outgoing.on('error', () => counter.refused('no answer'));
  outgoing.end(body);
}

function onAcknowledged(began: number, responseTerm: number): void {
  const now = performance.now();
  term = Math.max(term, responseTerm);
  if (outage === undefined) return;
  outage.gapMs = Math.max(outage.gapMs, now - outage.quietSince);
  outage.quietSince = now;
  if (began < outage.at || responseTerm <= outage.term) return;
  sendToParent({ kind: 'recovered', ms: now - outage.at, gapMs: outage.gapMs });
  outage = undefined;
}

function strike(how: Strike): void {
  const at = performance.now();
  outage = { at, term, quietSince: at, gapMs: 0 };
  if (how.kind === 'signal') process.kill(how.pid, how.signal);
  else request(how.url, { method: 'POST' }, (response) => response.resume()).end();
}

process.on('message', (order: FailoverOrder) => {
  if (order.kind === 'urls') ({ urls } = order);
  if (order.kind === 'strike') strike(order.strike);
  if (order.kind === 'end') counter.end();
});
counter.runClock();
counter.keepRate(counter.orders.rate ?? 1, (due) => {
  for (const moment of due) send(counter.next(moment));
});
