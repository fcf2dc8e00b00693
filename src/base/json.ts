/**
 * JSON from strangers: parsed within bounds, and only where `JSON.parse` loses nothing.
 *
 * What comes in is data for rules that every node runs. It is refused when it nests deeper than JSON_DEPTH_MAX (a deep
 * enough value would exhaust the stack of whoever walks it), names `__proto__` (a value that is copied member by member
 * would change its prototype), names a field twice, or has a number that is too large or too small for a double.
 */

/** Levels of arrays and objects in one value; beyond it the value is refused. */
export const JSON_DEPTH_MAX = 64;

/** Bytes of a frame from a client of the stream; a larger one closes the connection (websocket close code 1009). */
export const FRAME_BYTES_MAX = 1024 * 1024;

export interface Malformed {
  readonly kind: 'malformed';
  readonly detail: string;
  /** The member at fault; empty where it is the whole text. */
  readonly path: readonly (string | number)[];
}

export type JsonRead = { readonly kind: 'json'; readonly value: unknown } | Malformed;

/** Some editors put it before the text, and JSON does not know it. */
const BYTE_ORDER_MARK = /^\ufeff/;
/** Up to the end of the number: many a UUID has the beginning. */
const TINY_EXPONENT = /\d[eE]-\d{3,}(?:[\s,}\]]|$)/;

/** Parses JSON text. Never throws. */
export function readJson(sent: string): JsonRead {
  const text = sent.replace(BYTE_ORDER_MARK, '');
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch (error) {
    return { kind: 'malformed', detail: syntaxFault(text, error as SyntaxError), path: [] };
  }
  return faultIn(text, value) ?? { kind: 'json', value };
}

function syntaxFault(text: string, { message }: SyntaxError): string {
  if (text.trim() === '') return 'the text is empty; send a JSON object, at least {}';
  // The message may quote half a character.
  const cause = Buffer.from(message).toString();
  return /^Unexpected token '[NI]'/.test(message)
    ? `${cause}; JSON has no NaN, Infinity or None, so send null or a string`
    : `${cause}; send JSON: names and texts in double quotes, no comma before } or ], no comments`;
}

/** Whether it is an object or a list. */
export function isParent(value: unknown): value is object {
  return typeof value === 'object' && value !== null;
}

/** Counting is cheap, and proves most texts right: a name that comes twice leaves the value a string short. */
function faultIn(text: string, value: unknown): Malformed | undefined {
  const isRight = stringsIn(value, JSON_DEPTH_MAX) * 2 === quotesIn(text);
  return isRight && !TINY_EXPONENT.test(text) ? undefined : new Search().firstFaultIn(text);
}

const [QUOTE, BACKSLASH] = [0x22, 0x5c];

/** Those that begin or end a string. */
function quotesIn(text: string): number {
  let quotes = 0;
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (code === BACKSLASH) at += 1;
    else if (code === QUOTE) quotes += 1;
  }
  return quotes;
}

/** Counts names and texts, `levels` deep and no deeper. @returns NaN where the value has a fault */
function stringsIn(value: unknown, levels: number): number {
  if (typeof value === 'string') return 1;
  if (typeof value === 'number') return Number.isFinite(value) ? 0 : Number.NaN;
  return stringsBelow(value, levels);
}

function stringsBelow(value: unknown, levels: number): number {
  if (!isParent(value)) return 0;
  if (levels === 0) return Number.NaN;
  return Array.isArray(value) ? stringsOfList(value, levels - 1) : stringsAmong(value, levels - 1);
}

function stringsOfList(items: readonly unknown[], levels: number): number {
  let strings = 0;
  for (const item of items) strings += stringsIn(item, levels);
  return strings;
}

function stringsAmong(members: object, levels: number): number {
  let strings = 0;
  // What JSON.parse made has own members only, and `__proto__` is one of them: nothing is copied to look.
  for (const name in members) {
    if (name === '__proto__') return Number.NaN;
    strings += 1 + stringsIn((members as Readonly<Record<string, unknown>>)[name], levels);
  }
  return strings;
}

/** A string, with its colon if it is a name; a number without its sign; a bracket or a comma. */
const TOKENS = /("[^"\\]*(?:\\.[^"\\]*)*")(\s*:)?|(\d[\d.eE+-]*)|[{}[\],]/g;
const NOT_ZERO = /^[0.]*[1-9]/;

interface Level {
  /** The member that is being read. */
  place: string | number;
  /** Of an object: its names so far. */
  names?: Set<string>;
}

/** Reads valid JSON token by token, to say where its fault is. */
class Search {
  readonly #levels: Level[] = [];

  firstFaultIn(text: string): Malformed | undefined {
    for (const token of text.matchAll(TOKENS)) {
      const detail = this.#take(token);
      if (detail !== undefined)
        return { kind: 'malformed', detail, path: this.#levels.map(({ place }) => place) };
    }
    return undefined;
  }

  #take({ 0: token, 1: quoted, 2: colon, 3: number }: RegExpExecArray): string | undefined {
    if (colon !== undefined) return this.#name(JSON.parse(String(quoted)) as string);
    if (number !== undefined) return faultOfNumber(number);
    return quoted === undefined ? this.#mark(token) : undefined;
  }

  #name(name: string): string | undefined {
    const level = this.#levels.at(-1) as Level;
    level.place = name;
    level.names ??= new Set();
    if (level.names.has(name)) return 'the field comes twice; send it once';
    level.names.add(name);
    return name === '__proto__' ? 'a member named __proto__; rename it' : undefined;
  }

  #mark(mark: string): string | undefined {
    if (mark === '{' || mark === '[') return this.#enter();
    if (mark === ',') advance(this.#levels.at(-1) as Level);
    else this.#levels.pop();
    return undefined;
  }

  #enter(): string | undefined {
    if (this.#levels.length === JSON_DEPTH_MAX)
      return `nested deeper than ${JSON_DEPTH_MAX} levels; flatten it, or send the inner part as a string`;
    this.#levels.push({ place: 0 });
    return undefined;
  }
}

function advance(level: Level): void {
  if (typeof level.place === 'number') level.place += 1;
}

function faultOfNumber(written: string): string | undefined {
  const number = Number(written);
  if (number === 0 && NOT_ZERO.test(written))
    return 'a number below ±5e-324 would become 0; send 0, or send it as a string';
  return Number.isFinite(number) ? undefined : 'a number beyond ±1.8e308; send it as a string';
}
