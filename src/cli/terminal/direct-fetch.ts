/**
 * The `fetch` of the command line. The first call of Node's own `fetch` loads undici and compiles its WebAssembly parser,
 * which takes longer than a whole command.
 */
import { readProxyChoice } from '../../base/env-proxy.ts';
import type { Milliseconds } from '../../base/time.ts';
import { VERSION } from '../../base/version.ts';
import { createFetch } from '../../client/connection/http-fetch.ts';

/** An idle connection is closed before a node or a load balancer would close it. */
const IDLE_MS: Milliseconds = 4_000;
/** Keeps a connection open from one heartbeat to the next. A node closes it after 72 s, many load balancers after 60 s. */
const HEARTBEAT_IDLE_MS: Milliseconds = 50_000;

/** Like `fetch`, these name the program, which some gateways demand, and let a reverse proxy compress. */
const HEADERS = { 'user-agent': `quorate/${VERSION}`, 'accept-encoding': 'gzip' };

const PROXIES = readProxyChoice(process);

export const fetchDirectly = createFetch(PROXIES, { idleMs: IDLE_MS, headers: HEADERS });
/** For agents and workers, which send a request every few seconds for as long as they run. */
export const fetchForHeartbeats = createFetch(PROXIES, {
  idleMs: HEARTBEAT_IDLE_MS,
  headers: HEADERS,
});
