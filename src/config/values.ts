/**
 * How the text of a setting is read: each reader takes what a person would write in a unit file and
 * gives the typed value, or says in a few words what it wanted instead.
 */
import { existsSync } from 'node:fs';
import { isIP } from 'node:net';
import { homedir } from 'node:os';
import { z } from 'zod';
import type { Retention } from '../log/snapshots/retention.ts';
import type { Milliseconds } from '../base/time.ts';
import { isBare, parseDuration, parseList, parseSize } from '../base/quantities.ts';
import { parseAddress } from '../protocols/transport/address.ts';
import { unquoted } from './env-value.ts';

/** Why a text is refused, where more can be said than what is wanted. */
export class Slip {
  /** Reads on after "which". */
  readonly problem: string;

  constructor(problem: string) {
    this.problem = problem;
  }
}

type Read<Value> = (text: string) => Value | Slip | undefined;

/** A reader made of a function that answers undefined where the text says nothing it knows. */
export function reader<Value>(wanted: string, read: Read<Value>): z.ZodType<Value, string> {
  return schemaOf((text) => read(unquoted(text)) ?? new Slip(`is not ${wanted}`));
}

function schemaOf<Value>(read: (text: string) => Value | Slip): z.ZodType<Value, string> {
  return z.string().transform((text, context) => {
    const value = read(text);
    if (!(value instanceof Slip)) return value;
    context.addIssue({ code: 'custom', message: value.problem });
    return z.NEVER;
  });
}

const LISTS = new WeakSet<object>();

/** Reads every part of a list between commas. A refusal names the first part that is wrong. */
export function list<Item>(
  wanted: string,
  read: (part: string) => Item | undefined,
  { least = 1, most = Infinity } = {},
): z.ZodType<Item[], string> {
  const schema = reader(wanted, (text) => {
    const parts = parseList(text).map(unquoted);
    const wrong = parts.find((part) => read(part) === undefined);
    if (wrong !== undefined) return new Slip(`is not ${wanted}; correct "${wrong}"`);
    const fits = parts.length >= least && parts.length <= most;
    return fits ? parts.flatMap((part) => read(part) ?? []) : undefined;
  });
  LISTS.add(schema);
  return schema;
}

/** Whether a setting takes several values. */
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

/** A whole number of things within bounds. */
export function count(low: number, high: number): z.ZodType<number, string> {
  return reader(`a whole number from ${low} to ${high}`, (text) =>
    /^\d+$/.test(text) ? numberIn(text, low, high) : undefined,
  );
}

/** `85%` as 85; NaN without the sign. */
export function percentIn(text: string): number {
  return Number(/^(\d+(?:\.\d+)?) ?%$/.exec(text)?.[1]);
}

export const fraction = reader(
  'a fraction between 0 and 1, like 0.85 or 85%',
  (text) => numberIn(text, 0, 1) ?? numberIn(String(percentIn(text) / 100), 0, 1),
);

/** A size of at least `low` bytes. The upper end is more than any disk of today. */
export function bytes(low: number): z.ZodType<number, string> {
  const wanted = `a size like 64MiB or 1GiB, from ${low} bytes to 1024TiB`;
  return reader(wanted, (text) => numberIn(String(parseSize(text)), low, 2 ** 50));
}

/**
 * A duration of at least `low` ms. A day is the longest that a timer of ours has to bear.
 *
 * @param bareMax a larger number without a unit is absurd as seconds, and was meant in milliseconds
 */
export function duration(low: Milliseconds, bareMax = Infinity): z.ZodType<Milliseconds, string> {
  const wanted = `a duration like 500ms, 60s or 1h30m, from ${low}ms to 1d`;
  return reader(wanted, (text) =>
    isBare(text) && Number(text) > bareMax
      ? unitMissing(text, 'ms')
      : numberIn(String(parseDuration(text)), low, 86_400_000),
  );
}

function unitMissing(text: string, meant: string): Slip {
  return new Slip(`counts seconds; write ${text}${meant} or ${text}s`);
}

/** A duration that usually is a fraction of a second: `80` would be 80 seconds, and `80ms` was meant. */
export function shortDuration(low: Milliseconds): z.ZodType<Milliseconds, string> {
  return duration(low, 5);
}

/** Minutes, months or MiB. A wrong guess deletes entries. */
const AMBIGUOUS = /^[\d.]+\s*M$/;

/** How long something is kept. No timer waits for it, so it may be longer than other durations. */
export const keptFor = reader('a duration like 12h or 30d, up to 36500d', (text) => {
  if (AMBIGUOUS.test(text)) return new Slip('may be minutes or months; write min or d');
  if (isBare(text) && numberIn(text, 1, 3_599) !== undefined) return unitMissing(text, 'd');
  return numberIn(String(parseDuration(text)), 0, 36_500 * 86_400_000);
});

export const retention: z.ZodType<Retention, string> = reader(
  'all, or an amount to keep like "100000 entries", 64GiB or 30d',
  (text) => (text.toLowerCase() === 'all' ? { kind: 'all' } : amountToKeep(text)),
);

const amountToKeep: Read<Retention> = (text) => {
  if (AMBIGUOUS.test(text)) return new Slip('may be minutes, months or MiB; write min, d or MiB');
  if (isBare(text)) return new Slip(`has no unit; write "${text} entries", ${text}GiB or ${text}d`);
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

/** Docker gives containers names with underscores. */
const HOST_NAME = /^[A-Za-z0-9](?:[\w.-]{0,251}[A-Za-z0-9])?$/;
/** Four numbers that are no IPv4 address, such as 10.0.0.256, are no name either. */
const MISTYPED_ADDRESS = /^(?=.*(?:25[6-9]|2[6-9]\d|[3-9]\d\d|\d{4}))\d+(?:\.\d+){3}$/;

/** An IPv6 address may stand in brackets, as in a URL. */
export function withoutBrackets(text: string): string {
  return text.replace(/^\[(.*)\]$/, '$1');
}

export function hostIn(text: string): string | undefined {
  // The check for loopback compares in lower case.
  const bare = withoutBrackets(text).replace(/^localhost$/i, 'localhost');
  const isName = HOST_NAME.test(bare) && !MISTYPED_ADDRESS.test(bare);
  return isIP(bare) !== 0 || isName ? bare : undefined;
}

export const host = reader(
  'a host name, or an address like 10.0.0.1 or fd00::7, without scheme and port',
  hostIn,
);

export const hosts = list(
  'host names like quorate.example, without scheme and port, between commas',
  (part) => (HOST_NAME.test(part) ? part.toLowerCase() : undefined),
);

/** More than reading takes a name that entries can carry. */
export const anonymousRole = reader('reader, the only role without a token', (text) =>
  text.toLowerCase() === 'reader' ? ('reader' as const) : undefined,
);

const SCHEME = /^(?:http|ws)(s?):\/\//i;

/** What a node prints as its URL leads to it as well: the HTTP port takes websockets of other nodes. */
function addressIn(text: string): string | undefined {
  const address = text.replace(SCHEME, (_, secure: string) => `ws${secure.toLowerCase()}://`);
  return parseAddress(address) === undefined ? undefined : address;
}

export const addresses = list(
  'addresses like 10.0.0.1:4321, [fd00::7]:4321, http://10.0.0.1:8770 or ws://10.0.0.1:8770, between commas',
  addressIn,
);

/** The URL of a node's HTTP port. `host:port` means HTTP. */
export function urlIn(text: string): URL | undefined {
  const url = /^[^/]+:\d+\/?$/.test(text) ? `http://${text}` : text;
  return SCHEME.test(url) && URL.canParse(url) ? new URL(url) : undefined;
}

/** Another node, as a setting names it. */
export interface ConfiguredPeer {
  readonly id: string;
  /** Where its Raft listens, or a websocket on its HTTP port; best first. */
  readonly addresses: readonly string[];
}

const PEER = /^(?<id>[A-Za-z0-9._:-]{1,128})@(?<places>.+)$/;
const PLACE = /^(?<host>\[[0-9a-fA-F:.]+\]|[A-Za-z0-9._-]+)(?<ports>(?::\d{1,5}){0,2})$/;
export const RAFT_PORT = 4321;
/** Of HTTP and of Raft, where a peer's are not said. */
const PORTS = ['8770', String(RAFT_PORT)];

function peerIn(text: string): ConfiguredPeer | undefined {
  const found = PEER.exec(text)?.groups;
  if (found === undefined) return undefined;
  const places = String(found['places'])
    .split(/\s*\|\s*/)
    .map(placeIn);
  return places.every((place) => place !== undefined)
    ? { id: String(found['id']), addresses: places }
    : undefined;
}

/** The address that a place stands for. */
function placeIn(text: string): string | undefined {
  return SCHEME.test(text) ? addressIn(text) : raftAddressIn(text);
}

/** The host with the port of its Raft. */
function raftAddressIn(text: string): string | undefined {
  const found = PLACE.exec(text)?.groups;
  if (found === undefined) return undefined;
  const ports = portsIn(String(found['ports']));
  const [http, raft] = ports.map((port) => addressIn(`${found['host']}:${port}`));
  return http === undefined ? undefined : raft;
}

/** `:8770:4321`, `:8770` or nothing. */
function portsIn(text: string): readonly string[] {
  const said = text.split(':').slice(1);
  return [...said, ...PORTS.slice(said.length)];
}

export const peers = list(
  'nodes like node-2@10.0.0.2, node-2@[fd00::7], node-2@10.0.0.2:8770:4321 or node-2@ws://10.0.0.2:8770, between commas',
  peerIn,
);

const SECRET_LENGTH_MIN = 16;

/** Quotes belong to it: nodes of an older build take them for a part of the secret, too. */
export const secret = z
  .string()
  .transform((text) => text.trim())
  .refine((text) => text.length >= SECRET_LENGTH_MIN, {
    error: `is not a text of at least ${SECRET_LENGTH_MIN} characters`,
  });

/** A secret that the release does not know, so its quotes can be taken off. */
export const quotableSecret = z.string().transform(unquoted).pipe(secret);

/** What only a shell would have read as it was meant. */
const NO_PATHS = [
  [/^$/, 'is not a path'],
  [/\uFFFD/, 'is not UTF-8; save it in that encoding'],
  [/\$[{A-Z]|^~/, 'only a shell would expand; write the whole path, or begin it with ~/'],
  [/^["'“]|["”]$/, 'has a quote without its partner; remove it'],
] as const;

/**
 * `~` is the home directory, and quotes are taken off. Older builds took both for parts of a name: what they stored there is
 * found again.
 */
export function pathReader(exists: (path: string) => boolean): z.ZodType<string, string> {
  return schemaOf((given) => {
    const text = given.trim();
    const tidy = unquoted(text).replace(/^~(?=\/|$)/, homedir);
    const found = [text, tidy].find(exists);
    const slip = NO_PATHS.find(([form]) => form.test(tidy));
    return found ?? (slip === undefined ? tidy : new Slip(slip[1]));
  });
}

export const path = pathReader(existsSync);

/** The only thing to say where a certificate says the rest. */
export const off = reader('off; a certificate and its key turn TLS on', (text) =>
  switchIn(text) === false ? ('off' as const) : undefined,
);

const LEVELS = ['trace', 'debug', 'info', 'warn', 'error', 'fatal', 'silent'] as const;
export type LogLevel = (typeof LEVELS)[number];

export const logLevel = reader(`one of ${LEVELS.join(', ')}`, (text) =>
  LEVELS.find((level) => level === text.toLowerCase().replace(/^warning$/, 'warn')),
);
