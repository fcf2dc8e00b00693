/**
 * Which requests are meant for this node, judged by what browsers say in `Host` and `Origin`.
 *
 * A page in a browser that can reach us may use a name of its own that resolves to our address (DNS rebinding). Its
 * requests carry that name as Host, or its own Origin; both are refused. An address as Host is harmless: nobody else
 * can make it lead here.
 */
import type { IncomingHttpHeaders } from 'node:http';
import { isIP } from 'node:net';

const LOOPBACK = /^(localhost|127(\.\d{1,3}){3}|\[::1\])(:\d{1,5})?$/i;
const AUTHORITY = /^(\[[0-9a-f:.]+\]|[^:[\]]+)(?::\d{1,5})?$/i;

type Headers = Pick<IncomingHttpHeaders, 'host' | 'origin'>;

/** Says why a request is not for this node; undefined where it is. */
export type JudgeHost = (headers: Headers) => string | undefined;

/** For a node that asks for no tokens: only pages of this machine may use it. */
export const fromThisMachine: JudgeHost = ({ host, origin }) => {
  if (!LOOPBACK.test(String(host)))
    return `the Host ${shown(host)} is not this machine; use localhost, or set AUTH_TOKENS_FILE to serve other machines`;
  return origin !== undefined && !LOOPBACK.test(String(authorityOf(origin)))
    ? `the Origin ${shown(origin)} is another site; open the page at the address of this node`
    : undefined;
};

/** For a node that is reached under these names, besides addresses and `localhost`. */
export function underNames(names: readonly string[]): JudgeHost {
  const known = new Set(['localhost', ...names.map((name) => name.toLowerCase())]);
  return ({ host, origin }) => {
    if (!isOurs(host, known))
      return `the Host ${shown(host)} is not a name of this node; to allow it, add it to HTTP_NAMES`;
    return origin === undefined || isSameSite(origin, host, known)
      ? undefined
      : `the request comes from a page of another site, ${shown(origin)}; to allow it, add its host to HTTP_NAMES`;
  };
}

function isOurs(authority: string | undefined, known: ReadonlySet<string>): boolean {
  const name = hostIn(authority);
  return name !== undefined && (isNamed(name, known) || isIP(name.replaceAll(/[[\]]/g, '')) !== 0);
}

/** Certificates may be for `*.quorate.example`. */
function isNamed(name: string, known: ReadonlySet<string>): boolean {
  return known.has(name) || known.has(name.replace(/^[^.]+/, '*'));
}

/** The page was served under the same address, or under a name that was given to us. */
function isSameSite(origin: string, host: string | undefined, known: ReadonlySet<string>): boolean {
  const authority = authorityOf(origin);
  if (authority === undefined) return false;
  return authority === host || (isName(authority) && isNamed(String(hostIn(authority)), known));
}

/** Any program of a browser's machine may serve pages as `localhost`. */
function isName(authority: string): boolean {
  return hostIn(authority) !== 'localhost';
}

function authorityOf(origin: string): string | undefined {
  return /^https?:\/\/(.*)$/.exec(origin)?.[1];
}

function hostIn(authority = ''): string | undefined {
  const found = AUTHORITY.exec(authority);
  return found === null ? undefined : String(found[1]).toLowerCase();
}

/** What strangers send is shown in part. */
function shown(text = 'that is missing'): string {
  return text.slice(0, 100);
}
