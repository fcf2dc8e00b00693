/**
 * Parsers for setting values. Each parser converts text, as written in a unit file, to a typed value, or fails with a
 * short description of the expected format.
 */
import { existsSync } from 'node:fs';
import { isIP } from 'node:net';
import { z } from 'zod';
import type { Retention } from '../log/snapshots/retention.ts';
import type { Milliseconds } from '../base/time.ts';
import { isBare, parseDuration, parseList, parseSize } from '../base/quantities.ts';
import { parseAddress } from '../protocols/transport/address.ts';
import { unquote } from './env-value.ts';
import { parseNodeUrl, parsePath, SCHEME } from './locations.ts';
import { ParseFailure } from './parse-failure.ts';

type Read<Value> = (text: string) => Value | ParseFailure | undefined;

/** Builds a schema from a parse function. If the function returns undefined, the error is "is not <wanted>". */
export function reader<Value>(wanted: string, read: Read<Value>): z.ZodType<Value, string> {
  return schemaOf((text) => read(unquote(text)) ?? new ParseFailure(`is not ${wanted}`));
}

function schemaOf<Value>(read: (text: string) => Value | ParseFailure): z.ZodType<Value, string> {
  return z.string().transform((text, context) => {
    const value = read(text);
    if (!(value instanceof ParseFailure)) return value;
    context.addIssue({ code: 'custom', message: value.problem });
    return z.NEVER;
  });
}

const LISTS = new WeakSet<object>();

/** Builds a schema for a comma-separated list. The error names the first invalid element. */
export function list<Item>(
  wanted: string,
  read: (part: string) => Item | undefined,
  { least = 1, most = Infinity } = {},
): z.ZodType<Item[], string> {
  const schema = reader(wanted, (text) => {
    const parts = parseList(text).map(unquote);
    const wrong = parts.find((part) => read(part) === undefined);
    if (wrong !== undefined) return new ParseFailure(`is not ${wanted}; correct "${wrong}"`);
    const fits = parts.length >= least && parts.length <= most;
    return fits ? parts.flatMap((part) => read(part) ?? []) : undefined;
  });
  LISTS.add(schema);
  return schema;
}

/** Reports whether a schema accepts a list of values. */
export function isList(schema: z.core.$ZodType): boolean {
  return LISTS.has(schema instanceof z.ZodOptional ? schema.unwrap() : schema);
}

const WORDS: Readonly<Record<string, boolean>> = {
  '1': true,
  true: true,
  yes: true,
  on: true,
  '0': false,
  false: false,
  no: false,
  off: false,
};

function switchIn(text: string): boolean | undefined {
  const word = text.toLowerCase();
  return Object.hasOwn(WORDS, word) ? WORDS[word] : undefined;
}

export const flag = reader('one of 1, true, yes, on, 0, false, no, off', switchIn);

function numberIn(text: string, low: number, high: number): number | undefined {
  const number = text === '' ? Number.NaN : Number(text);
  return number >= low && number <= high ? number : undefined;
}

/** Builds a schema for an integer from `low` to `high`, inclusive. */
export function count(low: number, high: number): z.ZodType<number, string> {
  return reader(`a whole number from ${low} to ${high}`, (text) =>
    /^\d+$/.test(text) ? numberIn(text, low, high) : undefined,
  );
}

/** Parses `85%` as 85. Returns NaN if the percent sign is missing. */
export function parsePercent(text: string): number {
  return Number(/^(\d+(?:\.\d+)?) ?%$/.exec(text)?.[1]);
}

export const fraction = reader(
  'a fraction between 0 and 1, like 0.85 or 85%',
  (text) => numberIn(text, 0, 1) ?? numberIn(String(parsePercent(text) / 100), 0, 1),
);

/** Builds a schema for a size from `low` bytes to 1024 TiB. */
export function bytes(low: number): z.ZodType<number, string> {
  const wanted = `a size like 64MiB or 1GiB, from ${low} bytes to 1024TiB`;
  return reader(wanted, (text) => numberIn(String(parseSize(text)), low, 2 ** 50));
}

/**
 * Builds a schema for a duration from `low` milliseconds to one day, the longest delay that timers need to support.
 *
 * @param bareMax the largest number accepted without a unit, in seconds. A larger one was probably meant as
 * milliseconds.
 */
export function duration(low: Milliseconds, bareMax = Infinity): z.ZodType<Milliseconds, string> {
  const wanted = `a duration like 500ms, 60s or 1h30m, from ${low}ms to 1d`;
  return reader(wanted, (text) =>
    isBare(text) && Number(text) > bareMax
      ? unitMissing(text, 'ms')
      : numberIn(String(parseDuration(text)), low, 86_400_000),
  );
}

function unitMissing(text: string, meant: string): ParseFailure {
  return new ParseFailure(`counts seconds; write ${text}${meant} or ${text}s`);
}

/** Like `duration`, for values that are usually below a second. Rejects `80`, which would be 80 seconds, not `80ms`. */
export function shortDuration(low: Milliseconds): z.ZodType<Milliseconds, string> {
  return duration(low, 5);
}

/** The unit `M` could mean minutes, months or MiB. It is rejected because a wrong guess would delete entries. */
const AMBIGUOUS = /^[\d.]+\s*M$/;

/** Parses a retention period. The period may exceed one day, because no timer is set for it. */
export const retentionPeriod = reader('a duration like 12h or 30d, up to 36500d', (text) => {
  if (AMBIGUOUS.test(text)) return new ParseFailure('may be minutes or months; write min or d');
  if (isBare(text) && numberIn(text, 1, 3_599) !== undefined) return unitMissing(text, 'd');
  return numberIn(String(parseDuration(text)), 0, 36_500 * 86_400_000);
});

export const retention: z.ZodType<Retention, string> = reader(
  'all, or an amount to keep like "100000 entries", 64GiB or 30d',
  (text) => (text.toLowerCase() === 'all' ? { kind: 'all' } : amountToKeep(text)),
);

const amountToKeep: Read<Retention> = (text) => {
  if (AMBIGUOUS.test(text))
    return new ParseFailure('may be minutes, months or MiB; write min, d or MiB');
  if (isBare(text))
    return new ParseFailure(`has no unit; write "${text} entries", ${text}GiB or ${text}d`);
  return [entriesToKeep, timeToKeep, sizeToKeep].map((read) => read(text)).find(Boolean);
};

function entriesToKeep(text: string): Retention | undefined {
  const digits = /^(\d{1,12})\s*entries$/i.exec(text)?.[1];
  return digits === undefined ? undefined : { kind: 'entries', entries: Number(digits) };
}

function timeToKeep(text: string): Retention | undefined {
  const milliseconds = parseDuration(text);
  return milliseconds === undefined ? undefined : { kind: 'duration', milliseconds };
}

function sizeToKeep(text: string): Retention | undefined {
  const size = parseSize(text);
  return size === undefined ? undefined : { kind: 'bytes', bytes: size };
}

const IDENTIFIER = /^[A-Za-z0-9._:-]{1,128}$/;

export const identifier = reader('a name of 1 to 128 letters, digits or . _ : -', (text) =>
  IDENTIFIER.test(text) ? text : undefined,
);

export const identifiers = list(
  'names of 1 to 128 letters, digits or . _ : -, between commas',
  (part) => (IDENTIFIER.test(part) ? part : undefined),
);

/** Underscores are allowed because Docker container names contain them. */
const HOST_NAME = /^[A-Za-z0-9](?:[\w.-]{0,251}[A-Za-z0-9])?$/;
/** Matches an out-of-range IPv4 address such as 10.0.0.256, which must not be accepted as a host name. */
const MISTYPED_ADDRESS = /^(?=.*(?:25[6-9]|2[6-9]\d|[3-9]\d\d|\d{4}))\d+(?:\.\d+){3}$/;

/** Removes the brackets from an IPv6 address in URL notation. */
export function withoutBrackets(text: string): string {
  return text.replace(/^\[(.*)\]$/, '$1');
}

export function parseHost(text: string): string | undefined {
  // Normalize the case of "localhost", because the loopback check is case-sensitive.
  const bare = withoutBrackets(text).replace(/^localhost$/i, 'localhost');
  const isName = HOST_NAME.test(bare) && !MISTYPED_ADDRESS.test(bare);
  return isIP(bare) !== 0 || isName ? bare : undefined;
}

export const host = reader(
  'a host name, or an address like 10.0.0.1 or fd00::7, without scheme and port',
  parseHost,
);

export const hosts = list(
  'host names like quorate.example, without scheme and port, between commas',
  (part) => (HOST_NAME.test(part) ? part.toLowerCase() : undefined),
);

/** A scheme, a host without wildcard, and an optional port. */
const ORIGIN = /^https?:\/\/[^/\\?#@*\s]+\/?$/i;

/** Writes each origin as a browser sends it: in lower case, and without a default port or a final slash. */
export const origins = list(
  'origins like https://board.example or http://localhost:3000, without a path or a *, between commas',
  (part) => (ORIGIN.test(part) && URL.canParse(part) ? new URL(part).origin : undefined),
);

/** Accepts only `reader`. Other roles write entries, which must record the name of an actor. */
export const anonymousRole = reader('reader, the only role without a token', (text) =>
  text.toLowerCase() === 'reader' ? ('reader' as const) : undefined,
);

/**
 * Parses a peer address. An HTTP URL is converted to a websocket URL, because the HTTP port also accepts peer
 * connections.
 */
function addressIn(text: string): string | undefined {
  const address = text.replace(SCHEME, (_, secure: string) => `ws${secure.toLowerCase()}://`);
  return parseAddress(address) === undefined ? undefined : address;
}

export const addresses = list(
  'addresses like 10.0.0.1:4321, [fd00::7]:4321, http://10.0.0.1:8770 or ws://10.0.0.1:8770, between commas',
  addressIn,
);

/** A node of the PEERS setting that has an id. */
export interface ConfiguredPeer {
  readonly id: string;
  /** Raft addresses or websocket URLs of the peer, in order of preference. */
  readonly addresses: readonly string[];
}

/** One element of the PEERS setting. */
export interface PeerEntry {
  /** Undefined for a seed: a node that is named by its HTTP address alone. */
  readonly id: string | undefined;
  readonly addresses: readonly string[];
  /** The element as it was written. */
  readonly text: string;
}

const PEER = /^(?<id>[A-Za-z0-9._:-]{1,128})@(?<places>.+)$/;
const PLACE = /^(?<host>\[[0-9a-fA-F:.]+\]|[A-Za-z0-9._-]+)(?<ports>(?::\d{1,5}){0,2})$/;
export const HTTP_PORT = 8770;
export const RAFT_PORT = 4321;
/** The default HTTP and Raft ports of a peer. */
const PORTS = [HTTP_PORT, RAFT_PORT].map(String);

function peerIn(text: string): PeerEntry | undefined {
  const found = PEER.exec(text)?.groups;
  if (found === undefined) return seedIn(text);
  const places = String(found['places'])
    .split(/\s*\|\s*/)
    .map(parsePeerAddress);
  return places.every((place) => place !== undefined)
    ? { id: String(found['id']), addresses: places, text }
    : undefined;
}

/** Parses `host:http port` or a URL. The port is required, so that an id without its address is not taken for a host. */
function seedIn(text: string): PeerEntry | undefined {
  if (parseNodeUrl(text) === undefined || text.includes('@')) return undefined;
  const address = addressIn(hasScheme(text) ? text : `ws://${text}`);
  return seedAt(address, text);
}

function seedAt(address: string | undefined, text: string): PeerEntry | undefined {
  return address === undefined
    ? undefined
    : { id: undefined, addresses: [address.replace(/\/$/, '')], text };
}

export function hasScheme(text: string): boolean {
  return SCHEME.test(text);
}

/** Parses one peer address, given as a URL or as `host[:http port[:raft port]]`. */
function parsePeerAddress(text: string): string | undefined {
  return SCHEME.test(text) ? addressIn(text) : raftAddressIn(text);
}

/** Converts `host[:http port[:raft port]]` to `host:raft port`. Returns undefined if either port is invalid. */
function raftAddressIn(text: string): string | undefined {
  const found = PLACE.exec(text)?.groups;
  if (found === undefined) return undefined;
  const ports = portsIn(String(found['ports']));
  const [http, raft] = ports.map((port) => addressIn(`${found['host']}:${port}`));
  return http === undefined ? undefined : raft;
}

/** Parses `:8770:4321`, `:8770` or '' into the HTTP and Raft ports, filling in the defaults. */
function portsIn(text: string): readonly string[] {
  const said = text.split(':').slice(1);
  return [...said, ...PORTS.slice(said.length)];
}

export const peers = list(
  'nodes like node-2@10.0.0.2, node-2@[fd00::7], node-2@10.0.0.2:8770:4321, node-2@ws://10.0.0.2:8770 or 10.0.0.2:8770, between commas',
  peerIn,
);

const SECRET_LENGTH_MIN = 16;

/** Parses a secret. Quotes are kept, because nodes of older builds treat them as part of the secret. */
export const secret = z
  .string()
  .transform((text) => text.trim())
  .refine((text) => text.length >= SECRET_LENGTH_MIN, {
    error: `is not a text of at least ${SECRET_LENGTH_MIN} characters`,
  });

/** Parses a secret and removes its quotes. Only for settings that older builds do not have. */
export const quotableSecret = z.string().transform(unquote).pipe(secret);

/** Builds a schema for a path, as `parsePath` reads it. */
export function pathReader(exists: (path: string) => boolean): z.ZodType<string, string> {
  return schemaOf((given) => parsePath(given, exists));
}

export const path = pathReader(existsSync);

export const paths = list('paths of files, between commas', (part) => path.safeParse(part).data);

/** Accepts only an "off" value. TLS is enabled by configuring a certificate. */
export const off = reader('off; a certificate and its key turn TLS on', (text) =>
  switchIn(text) === false ? ('off' as const) : undefined,
);

const LEVELS = ['trace', 'debug', 'info', 'warn', 'error', 'fatal', 'silent'] as const;
export type LogLevel = (typeof LEVELS)[number];

export const logLevel = reader(`one of ${LEVELS.join(', ')}`, (text) =>
  LEVELS.find((level) => level === text.toLowerCase().replace(/^warning$/, 'warn')),
);
