/**
 * The hosts that webhooks may call. Without this list, anyone who can create a webhook could send requests from inside
 * the cluster's network.
 *
 * The URL's host must be listed. Its resolved address must be public or also listed, because the owner of a name can
 * point it at any address.
 */
import { isIP } from 'node:net';
import ipaddr from 'ipaddr.js';

type Address = ipaddr.IPv4 | ipaddr.IPv6;

/** Lowercase entries, such as `hooks.example`, `*.example`, `*`, `10.0.0.7` or `10.0.0.0/8`. */
export type AllowList = readonly string[];

/** The last label must begin with a letter, so that a mistyped IP address is not accepted as a name. */
const NAME = /^(?:\*|(?:\*\.)?(?:[a-z0-9_-]+\.)*[a-z][a-z0-9_-]*)$/;
const BITS = { ipv4: 32, ipv6: 128 } as const;
/** The range of all public IPv6 addresses. The library also classifies unassigned space as unicast. */
const GLOBAL_UNICAST = '2000::/3';

export function isAllowListEntry(entry: string): boolean {
  return NAME.test(entry) || rangeOf(entry) !== undefined;
}

/** Checks a URL without resolving its host. Returns the reason why it is not allowed, or undefined if it is allowed. */
export function refusalOfUrl(list: AllowList, { hostname }: URL): string | undefined {
  const host = hostname.replace(/^\[(.*)\]$/, '$1');
  const isAllowed =
    isIP(host) === 0 ? list.some((entry) => matchesName(entry, host)) : allowsLiteral(list, host);
  return isAllowed ? undefined : `${host} is not in the setting WEBHOOK_ALLOW`;
}

/** Reports whether a listed name may resolve to this address. */
export function allowsAddress(list: AllowList, text: string): boolean {
  const address = ipaddr.process(text);
  return isPublic(address) || list.some((entry) => covers(entry, address));
}

/** Reports whether the list allows every address, so that a listed name need not be resolved to be checked. */
export function allowsEveryAddress(list: AllowList): boolean {
  return list.includes('0.0.0.0/0') && list.includes('::/0');
}

function allowsLiteral(list: AllowList, text: string): boolean {
  return list.includes('*')
    ? allowsAddress(list, text)
    : list.some((entry) => covers(entry, ipaddr.process(text)));
}

function matchesName(entry: string, host: string): boolean {
  return entry.startsWith('*') ? host.endsWith(entry.slice(1)) : entry === host;
}

function isPublic(address: Address): boolean {
  return (
    address.range() === 'unicast' && (address.kind() === 'ipv4' || covers(GLOBAL_UNICAST, address))
  );
}

function covers(entry: string, address: Address): boolean {
  const range = rangeOf(entry);
  return range !== undefined && range[0].kind() === address.kind() && address.match(range);
}

function rangeOf(entry: string): [Address, number] | undefined {
  // Validate with Node's stricter parser first, because the library also accepts `10/8` and octal numbers.
  const bare = entry.replace(/\/\d+$/, '');
  if (isIP(bare) === 0) return undefined;
  if (bare !== entry) return ipaddr.isValidCIDR(entry) ? ipaddr.parseCIDR(entry) : undefined;
  const address = ipaddr.process(entry);
  return [address, BITS[address.kind()]];
}
