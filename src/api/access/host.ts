/**
 * Checks the `Host` and `Origin` headers to reject requests that are not meant for this node.
 *
 * A malicious page can use its own domain name and resolve it to this node's address (DNS rebinding). Its requests then
 * carry that name in Host, or a foreign Origin, and both are rejected. An IP address in Host is safe, because it cannot
 * be rebound.
 */
import type { IncomingHttpHeaders } from 'node:http';
import { isIP } from 'node:net';

const LOOPBACK = /^(localhost|127(\.\d{1,3}){3}|\[::1\])(:\d{1,5})?$/i;
const AUTHORITY = /^(\[[0-9a-f:.]+\]|[^:[\]]+)(?::\d{1,5})?$/i;

type Headers = Pick<IncomingHttpHeaders, 'host' | 'origin'>;

/** Returns the reason to reject a request, or undefined if the request is addressed to this node. */
export type HostCheck = (headers: Headers) => string | undefined;

/** Accepts only loopback hosts and origins. Used by nodes that require no tokens. */
export const checkLocalHost: HostCheck = ({ host, origin }) => {
  if (!LOOPBACK.test(String(host)))
    return `the Host ${truncateHeader(host)} is not this machine; use localhost, or set AUTH_TOKENS_FILE to serve other machines`;
  return origin !== undefined && !LOOPBACK.test(String(authorityOf(origin)))
    ? describeForeignOrigin(origin)
    : undefined;
};

/** Returns a check that accepts the given host names, IP addresses and `localhost`. */
export function createHostCheck(names: readonly string[]): HostCheck {
  const known = new Set(['localhost', ...names.map((name) => name.toLowerCase())]);
  return ({ host, origin }) => {
    if (!isAllowedHost(host, known))
      return `the Host ${truncateHeader(host)} is not a name of this node; to allow it, add it to HTTP_NAMES`;
    return origin === undefined || isSameSite(origin, host, known)
      ? undefined
      : `${describeForeignOrigin(origin)}; if it is the dashboard behind a proxy, add its host to HTTP_NAMES instead`;
  };
}

export function describeForeignOrigin(origin: string | undefined): string {
  return `the request comes from a page of another site, ${truncateHeader(origin)}; to allow that page, add its origin to HTTP_ORIGINS`;
}

/** Reports whether the request comes from a page at the address that it was sent to. */
export function isOwnOrigin({ host, origin }: Headers): boolean {
  return host !== undefined && authorityOf(String(origin)) === host;
}

function isAllowedHost(authority: string | undefined, known: ReadonlySet<string>): boolean {
  const name = hostIn(authority);
  return (
    name !== undefined && (matchesName(name, known) || isIP(name.replaceAll(/[[\]]/g, '')) !== 0)
  );
}

/** Matches a name exactly or by wildcard, because a certificate may be issued for `*.quorate.example`. */
function matchesName(name: string, known: ReadonlySet<string>): boolean {
  return known.has(name) || known.has(name.replace(/^[^.]+/, '*'));
}

/** Reports whether the origin equals the request's Host or has one of the configured names. */
function isSameSite(origin: string, host: string | undefined, known: ReadonlySet<string>): boolean {
  const authority = authorityOf(origin);
  if (authority === undefined) return false;
  // Any program on the browser's machine can serve pages on loopback.
  const isNamed = !LOOPBACK.test(authority) && matchesName(String(hostIn(authority)), known);
  return authority === host || isNamed;
}

function authorityOf(origin: string): string | undefined {
  return /^https?:\/\/(.*)$/.exec(origin)?.[1];
}

function hostIn(authority = ''): string | undefined {
  const found = AUTHORITY.exec(authority);
  return found === null ? undefined : String(found[1]).toLowerCase();
}

/** Truncates an untrusted header value for use in an error message. */
function truncateHeader(text = 'that is missing'): string {
  return text.slice(0, 100);
}
