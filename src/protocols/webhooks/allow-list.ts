/**
 * The list of hosts that webhooks may call. Without it, whoever may put a webhook could send requests from inside the cluster's network.
 *
 * The host of the URL has to be listed. The address that it stands for has to be public, or be listed as well: the owner
 * of a name may point it anywhere.
 */
import { isIP } from 'node:net';
import ipaddr from 'ipaddr.js';

type Address = ipaddr.IPv4 | ipaddr.IPv6;

/** Entries in lower case: `hooks.example`, `*.example`, `*`, `10.0.0.7`, `10.0.0.0/8`. */
export type AllowList = readonly string[];

/** The last label begins with a letter, so that a mistyped address is no name. */
const NAME = /^(?:\*|(?:\*\.)?(?:[a-z0-9_-]+\.)*[a-z][a-z0-9_-]*)$/;
const BITS = { ipv4: 32, ipv6: 128 } as const;
/** All public IPv6 addresses lie here; the library calls unassigned space unicast, too. */
const GLOBAL_UNICAST = '2000::/3';

export function isAllowListEntry(entry: string): boolean {
  return NAME.test(entry) || rangeOf(entry) !== undefined;
}

/** @returns why nothing may be sent to this URL, as far as that is known without resolving a name */
export function refusalOfUrl(list: AllowList, { hostname }: URL): string | undefined {
  const host = hostname.replace(/^\[(.*)\]$/, '$1');
  const isAllowed =
    isIP(host) === 0 ? list.some((entry) => names(entry, host)) : allowsLiteral(list, host);
  return isAllowed ? undefined : `${host} is not in the setting WEBHOOK_ALLOW`;
}

/** Whether a listed name may stand for this address. */
export function allowsAddress(list: AllowList, text: string): boolean {
  const address = ipaddr.process(text);
  return isPublic(address) || list.some((entry) => covers(entry, address));
}

function allowsLiteral(list: AllowList, text: string): boolean {
  return list.includes('*')
    ? allowsAddress(list, text)
    : list.some((entry) => covers(entry, ipaddr.process(text)));
}

function names(entry: string, host: string): boolean {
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
  // Node's reading is the stricter one: the library also takes `10/8` and octal numbers.
  const bare = entry.replace(/\/\d+$/, '');
  if (isIP(bare) === 0) return undefined;
  if (bare !== entry) return ipaddr.isValidCIDR(entry) ? ipaddr.parseCIDR(entry) : undefined;
  const address = ipaddr.process(entry);
  return [address, BITS[address.kind()]];
}
