/** `quorate probe` checks the node on this machine, for service managers and container runtimes. */
import { once } from 'node:events';
import { get as getHttp, type IncomingMessage } from 'node:http';
import { get as getHttps } from 'node:https';
import { isIPv6 } from 'node:net';
import { text } from 'node:stream/consumers';
import type { Config } from '../../config/config.ts';
import { readNodeFile } from '../../log/store/node-file.ts';
import { CommandError, EXIT, type Exit } from '../terminal/exit.ts';
import type { Invocation } from '../terminal/screen.ts';
import { escapeControls } from '../../base/terminal-text.ts';
import { type ConfigOptions, formatConfigErrors, readConfig } from './config.ts';

const TIMEOUT_MS = 5_000;
/** A node that lacks only space counts as ready, because a restart would not help it. */
const PATHS = { ready: '/readyz?ignore=space', live: '/livez' } as const;
const LOOPBACK: Readonly<Record<string, string>> = { '0.0.0.0': '127.0.0.1', '::': '::1' };

export type ProbeKind = keyof typeof PATHS;

export async function probe(
  invocation: Invocation,
  kind: ProbeKind,
  options: ConfigOptions,
): Promise<Exit> {
  const loaded = await readConfig(invocation, options);
  if (loaded.kind === 'faults')
    throw new CommandError(
      EXIT.configuration,
      formatConfigErrors(loaded.faults, invocation).join('\n'),
    );
  const url = new URL(PATHS[kind], await ownUrl(loaded.config));
  const { status, body } = await get(url).catch((error: Error) => {
    throw new CommandError(
      EXIT.unreachable,
      `no node answers at ${url.origin}: ${error.message}; start it, or give this command the settings of the node`,
    );
  });
  if (status !== 200)
    throw new CommandError(EXIT.finding, `${url.origin} answers ${status}: ${detailOf(body)}`);
  invocation.screen.print(`${url.origin} is ${kind}`);
  return EXIT.fine;
}

/** Returns the address at which this machine reaches the node that has these settings. */
export async function ownUrl({ host, port, http: { tls }, dataDir }: Config): Promise<string> {
  const scheme = tls === undefined ? 'http' : 'https';
  return `${scheme}://${localHost(host)}:${port === 0 ? await chosenPort(dataDir) : port}`;
}

function localHost(listening: string): string {
  const host = LOOPBACK[listening] ?? listening;
  return isIPv6(host) ? `[${host}]` : host;
}

async function chosenPort(dataDir: string): Promise<string> {
  const running = await readNodeFile(dataDir);
  if (running !== undefined) return new URL(running.url).port;
  throw new CommandError(EXIT.unreachable, `no node runs on ${dataDir}; start it`);
}

export async function get(
  url: URL,
  signal = AbortSignal.timeout(TIMEOUT_MS),
): Promise<{ status: number | undefined; body: string }> {
  // The certificate rarely names the loopback address, and the request carries no secret.
  const options = { agent: false, rejectUnauthorized: false, signal };
  const request = (url.protocol === 'https:' ? getHttps : getHttp)(url, options);
  const [response] = (await once(request, 'response')) as [IncomingMessage];
  return { status: response.statusCode, body: await text(response) };
}

function detailOf(body: string): string {
  try {
    return escapeControls(String((JSON.parse(body) as { detail?: string }).detail));
  } catch {
    return 'it is not a Quorate node; check the port';
  }
}
