/** Lets a websocket of `ws` connect through a proxy. */
import type { EventEmitter } from 'node:events';
import type { connect, Socket } from 'node:net';
import { callbackify } from 'node:util';
import type { ProxyChoice } from './env-proxy.ts';
import { openTunnel } from './proxy-tunnel.ts';
import type { Milliseconds } from './time.ts';

interface Dialing<Websocket> {
  readonly url: string;
  /** How long the tunnel, and then the handshake, may take. */
  readonly timeout: Milliseconds;
  /** Creates the websocket, and passes these options on to `ws`. */
  readonly create: (options: { readonly createConnection?: typeof connect }) => Websocket;
}

/** Dials through the chosen proxy, or directly if there is none. A failed tunnel is an `error` of the websocket. */
export function dialThrough<Websocket extends EventEmitter>(
  choose: ProxyChoice | undefined,
  { url, timeout, create }: Dialing<Websocket>,
): Websocket {
  const proxy = choose?.(new URL(url));
  if (proxy === undefined) return create({});
  const closed = new AbortController();
  const tunnel = { proxy, url: new URL(url), timeout, signal: closed.signal };
  const open = callbackify(async (): Promise<Socket> => {
    return (await openTunnel(tunnel)).setTimeout(timeout);
  });
  const createConnection = (_options: unknown, done: Parameters<typeof open>[0]): void =>
    open(done);
  // `ws` hands the function to `http.request`, which also accepts this form with a callback.
  const websocket = create({ createConnection: createConnection as unknown as typeof connect });
  return websocket.once('close', () => closed.abort());
}
