/**
 * Parses untrusted JSON. Enforces limits, and accepts only input that `JSON.parse` can represent without loss.
 *
 * The input is passed to rules that run on every node, so it is rejected if it:
 * - nests deeper than JSON_DEPTH_MAX, which could overflow the stack of a recursive traversal,
 * - has a member named `__proto__`, which would change the prototype of a member-by-member copy,
 * - has a duplicate field, or
 * - has a number that is too large or too small for a double.
 */

/** The maximum nesting depth of arrays and objects. Deeper values are rejected. */
export const JSON_DEPTH_MAX = 64;

/**
 * The maximum size of a websocket frame from a client, in bytes. A larger frame closes the connection with code 1009.
 */
export const FRAME_BYTES_MAX = 1024 * 1024;

export interface Malformed {
  readonly kind: 'malformed';
  readonly detail: string;
  /** The path of the invalid member. Empty if the error applies to the whole text. */
  readonly path: readonly (string | number)[];
}

export type JsonRead = { readonly kind: 'json'; readonly value: unknown } | Malformed;

/** Some editors prepend a byte order mark, which JSON does not allow. */
const BYTE_ORDER_MARK = /^\ufeff/;
/** Matches a negative exponent of three or more digits. It must end the number, or many UUIDs would match too. */
const TINY_EXPONENT = /\d[eE]-\d{3,}(?:[\s,}\]]|$)/;

/** Parses JSON text. Never throws. */
export function readJson(sent: string): JsonRead {
  const text = sent.replace(BYTE_ORDER_MARK, '');
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch (error) {
    return { kind: 'malformed', detail: explainSyntaxError(text, error as SyntaxError), path: [] };
  }
  return findViolation(text, value) ?? { kind: 'json', value };
}

function explainSyntaxError(text: string, { message }: SyntaxError): string {
  if (text.trim() === '') return 'the text is empty; send a JSON object, at least {}';
  // The message may quote half of a surrogate pair, so convert it to valid UTF-8.
  const cause = Buffer.from(message).toString();
  return /^Unexpected token '[NI]'/.test(message)
    ? `${cause}; JSON has no NaN, Infinity or None, so send null or a string`
    : `${cause}; send JSON: names and texts in double quotes, no comma before } or ], no comments`;
}

/** Reports whether `value` is an object or an array. */
export function isContainer(value: unknown): value is object {
  return typeof value === 'object' && value !== null;
}

/**
 * Returns the first violation in `text`, if any. Most texts pass a cheap check and skip the search: a duplicate name
 * leaves the parsed value with fewer strings than the text.
 */
function findViolation(text: string, value: unknown): Malformed | undefined {
  const isRight = countStrings(value, JSON_DEPTH_MAX) * 2 === countQuotes(text);
  return isRight && !TINY_EXPONENT.test(text) ? undefined : new ViolationFinder().findFirst(text);
}

const [QUOTE, BACKSLASH] = [0x22, 0x5c];

/** Counts the quotes that open or close a string. */
function countQuotes(text: string): number {
  let quotes = 0;
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (code === BACKSLASH) at += 1;
    else if (code === QUOTE) quotes += 1;
  }
  return quotes;
}

/** Counts the member names and string values, at most `levels` deep. Returns NaN if the value violates a limit. */
function countStrings(value: unknown, levels: number): number {
  if (typeof value === 'string') return 1;
  if (typeof value === 'number') return Number.isFinite(value) ? 0 : Number.NaN;
  return countNestedStrings(value, levels);
}

function countNestedStrings(value: unknown, levels: number): number {
  if (!isContainer(value)) return 0;
  if (levels === 0) return Number.NaN;
  return Array.isArray(value)
    ? countArrayStrings(value, levels - 1)
    : countObjectStrings(value, levels - 1);
}

function countArrayStrings(items: readonly unknown[], levels: number): number {
  let strings = 0;
  for (const item of items) strings += countStrings(item, levels);
  return strings;
}

function countObjectStrings(members: object, levels: number): number {
  let strings = 0;
  // Objects from JSON.parse have only own members, including `__proto__`, so `for in` sees them all without a copy.
  for (const name in members) {
    if (name === '__proto__') return Number.NaN;
    strings += 1 + countStrings((members as Readonly<Record<string, unknown>>)[name], levels);
  }
  return strings;
}

/** Matches a string (with its colon if it is a name), a number without its sign, a bracket or a comma. */
const TOKENS = /("[^"\\]*(?:\\.[^"\\]*)*")(\s*:)?|(\d[\d.eE+-]*)|[{}[\],]/g;
const NOT_ZERO = /^[0.]*[1-9]/;

interface Level {
  /** The name or index of the current member. */
  place: string | number;
  /** The member names seen so far, if this level is an object. */
  names?: Set<string>;
}

/** Scans syntactically valid JSON token by token to locate the first violation. */
class ViolationFinder {
  readonly #levels: Level[] = [];

  findFirst(text: string): Malformed | undefined {
    for (const token of text.matchAll(TOKENS)) {
      const detail = this.#take(token);
      if (detail !== undefined)
        return { kind: 'malformed', detail, path: this.#levels.map(({ place }) => place) };
    }
    return undefined;
  }

  #take({ 0: token, 1: quoted, 2: colon, 3: number }: RegExpExecArray): string | undefined {
    if (colon !== undefined) return this.#name(JSON.parse(String(quoted)) as string);
    if (number !== undefined) return checkNumber(number);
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

function checkNumber(written: string): string | undefined {
  const number = Number(written);
  if (number === 0 && NOT_ZERO.test(written))
    return 'a number below ±5e-324 would become 0; send 0, or send it as a string';
  return Number.isFinite(number) ? undefined : 'a number beyond ±1.8e308; send it as a string';
}
