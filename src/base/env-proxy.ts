/**
 * Chooses the proxy for a URL from the environment, by the rules in "Built-in Proxy Support" of Node's `http` module.
 * Node 20 has no such support, and `ws` bypasses it in later versions.
 */
import { BlockList, isIP } from 'node:net';

type Variables = Readonly<Record<string, string | undefined>>;

/** A proxy as the environment names it. The value may contain a password, so it must not be shown. */
export interface ProxySetting {
  readonly variable: string;
  readonly value: string;
}

/** Returns the proxy for a URL, or undefined if its host is to be reached directly. */
export type ProxyChoice = (url: URL) => ProxySetting | undefined;

/** A failure of a proxy. The message names the proxy and a remedy, but neither credentials nor the target. */
export class ProxyError extends Error {
  override readonly name = 'ProxyError';
  /** Whether the proxy may have passed the request on. */
  readonly mayBeSent: boolean;

  constructor(message: string, mayBeSent = false) {
    super(message);
    this.mayBeSent = mayBeSent;
  }
}

/** Returns undefined unless proxies are enabled and one is named. */
export function readProxyChoice({
  env,
  execArgv,
}: {
  readonly env: Variables;
  readonly execArgv: readonly string[];
}): ProxyChoice | undefined {
  const [plain, secure] = [readVariable(env, 'http_proxy'), readVariable(env, 'https_proxy')];
  if (!isEnabled(env, execArgv) || (plain ?? secure) === undefined) return undefined;
  const exempt = readExemptions(env);
  return (url) => {
    if (exempt.some((entry) => exempts(entry, url))) return undefined;
    return isSecure(url) ? secure : plain;
  };
}

export function isSecure({ protocol }: URL): boolean {
  return protocol === 'https:' || protocol === 'wss:';
}

/** Returns the host of a URL, without the brackets of an IPv6 address. */
export function hostOf({ hostname }: URL): string {
  return hostname.replace(/^\[(.*)\]$/, '$1');
}

export function defaultPortOf(url: URL): number {
  return isSecure(url) ? 443 : 80;
}

export function portOf(url: URL): number {
  return Number(url.port) || defaultPortOf(url);
}

/** The flag of newer Node versions overrides the variable. */
function isEnabled(env: Variables, execArgv: readonly string[]): boolean {
  const flags = [...(env['NODE_OPTIONS'] ?? '').split(/\s+/), ...execArgv];
  const flag = flags.findLast((word) => /^--(?:no-)?use-env-proxy$/.test(word));
  return flag === undefined ? env['NODE_USE_ENV_PROXY'] === '1' : flag === '--use-env-proxy';
}

/** The lowercase variable overrides the uppercase one. An empty variable counts as unset. */
function readVariable(env: Variables, lowercase: string): ProxySetting | undefined {
  return [lowercase, lowercase.toUpperCase()]
    .map((variable) => ({ variable, value: env[variable]?.trim() ?? '' }))
    .find(({ value }) => value !== '');
}

function readExemptions(env: Variables): readonly string[] {
  const list = readVariable(env, 'no_proxy')?.value ?? '';
  return list.toLowerCase().match(/[^\s,]+/g) ?? [];
}

/** Reports whether an entry of `NO_PROXY` covers a URL. */
function exempts(entry: string, url: URL): boolean {
  const [, bare = entry, port] = /^(\[.*\]|[^:]*):(\d+)$/.exec(entry) ?? [];
  return isPortOf(url, port) && coversHost(bare.replace(/^\[(.*)\]$/, '$1'), hostOf(url));
}

function isPortOf(url: URL, port: string | undefined): boolean {
  return port === undefined || Number(port) === portOf(url);
}

function coversHost(pattern: string, host: string): boolean {
  if (pattern === '*') return true;
  return isIP(host) === 0 ? coversName(pattern, host) : coversAddress(pattern, host);
}

function coversName(pattern: string, name: string): boolean {
  if (pattern.startsWith('*.')) return name.endsWith(pattern.slice(1));
  return pattern.startsWith('.') ? `.${name}`.endsWith(pattern) : name === pattern;
}

/** The pattern is an address, or a range such as `10.0.0.1-10.0.0.9`. */
function coversAddress(pattern: string, address: string): boolean {
  const version = isIP(address);
  const [first = '', last = first] = pattern.split('-');
  return [first, last].every((end) => isIP(end) === version) && isIn(address, first, last);
}

function isIn(address: string, first: string, last: string): boolean {
  const family = isIP(address) === 6 ? 'ipv6' : 'ipv4';
  const range = new BlockList();
  try {
    range.addRange(first, last, family);
  } catch {
    // The range ends before it begins.
    return false;
  }
  return range.check(address, family);
}
