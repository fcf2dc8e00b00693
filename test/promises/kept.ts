/**
 * Compares what the last release answered with what this build answers. New members may have come; none may be
 * gone, have another type, or another value where the value follows from what was asked.
 *
 * ```
 *  recorded  { index: 4, at: <any number>, holder: 'gpu-7' }
 *  now       { index: 4, at: 1797999132823, holder: 'gpu-7', lane: 2 }   kept
 *  now       { index: 5, at: 1797999132823 }                             $.index is 5, was 4; $.holder is gone
 * ```
 */

/** Stands in a recording for a value that differs from run to run. */
export interface AnyOf {
  readonly any: string;
}

/** Sentences for people may be written better. */
const WORDS = new Set(['detail', 'title', 'summary', 'description', 'comment', 'message', 'words']);

/**
 * Members that measure the run, name the build, or tell what a command takes, which a rules version may widen: of them,
 * only the type is a promise.
 */
const MEASURES =
  /(_ms|_in|bytes\w*|_seconds_total)$|^(version|rules|default|minimum|seconds|batches|fsyncs|runs|rounds|proposed|success_fraction|peak_\w+)$/;

export function typeOf(value: unknown): string {
  if (value === null) return 'null';
  return Array.isArray(value) ? 'array' : typeof value;
}

function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeOf(value) === 'object';
}

export function isAnyOf(value: unknown): value is AnyOf {
  return isObject(value) && Object.keys(value).length === 1 && typeof value['any'] === 'string';
}

/** What two runs of the same build have in common: where they differ, only the type stays. */
export function common(one: unknown, other: unknown): unknown {
  if (isObject(one) && isObject(other)) return commonMembers(one, other);
  if (Array.isArray(one) && Array.isArray(other) && one.length === other.length)
    return one.map((item, place) => common(item, other[place]));
  return Object.is(one, other) ? one : anyOf(one, other);
}

function commonMembers(
  one: Readonly<Record<string, unknown>>,
  other: Readonly<Record<string, unknown>>,
): unknown {
  const names = Object.keys(one).filter((name) => name in other);
  return Object.fromEntries(names.map((name) => [name, common(one[name], other[name])]));
}

function anyOf(one: unknown, other: unknown): AnyOf {
  return { any: [...new Set([typeOf(one), typeOf(other)])].toSorted().join(' or ') };
}

/** @returns what this build no longer keeps, a line each; nothing: it keeps all of it */
export function broken(recorded: unknown, now: unknown, path = '$'): readonly string[] {
  if (isAnyOf(recorded))
    return recorded.any.split(' or ').includes(typeOf(now))
      ? []
      : [`${path} is ${shown(now)}, was any ${recorded.any}`];
  if (isObject(recorded) && isObject(now)) return brokenMembers(recorded, now, path);
  if (Array.isArray(recorded) && Array.isArray(now)) return brokenItems(recorded, now, path);
  return Object.is(recorded, now) ? [] : [`${path} is ${shown(now)}, was ${shown(recorded)}`];
}

function brokenMembers(
  recorded: Readonly<Record<string, unknown>>,
  now: Readonly<Record<string, unknown>>,
  path: string,
): readonly string[] {
  return Object.entries(recorded).flatMap(([name, value]) => {
    const at = `${path}.${name}`;
    if (!(name in now)) return [`${at} is gone`];
    if (isRaisedLimit(name, value, now[name])) return [];
    return broken(promisedOf(name, value), now[name], at);
  });
}

/** A command that takes longer lists still takes every list that it took. */
function isRaisedLimit(name: string, was: unknown, is: unknown): boolean {
  return name === 'maxItems' && Number(is) > Number(was);
}

function promisedOf(name: string, value: unknown): unknown {
  if (isAnyOf(value)) return value;
  const isOnlyTyped = MEASURES.test(name) || (WORDS.has(name) && typeof value === 'string');
  return isOnlyTyped ? { any: typeOf(value) } : value;
}

/** Things with a name are found by it, wherever they stand: others may have come between them. */
function brokenItems(
  recorded: readonly unknown[],
  now: readonly unknown[],
  path: string,
): readonly string[] {
  if (recorded.length > 0 && recorded.every((item) => nameOf(item) !== undefined))
    return recorded.flatMap((item) => {
      const name = String(nameOf(item));
      const found = now.find((other) => nameOf(other) === name);
      return broken(item, found, `${path}[${name}]`);
    });
  if (recorded.length !== now.length)
    return [`${path} has ${now.length} items, had ${recorded.length}: ${shown(now)}`];
  return recorded.flatMap((item, place) => broken(item, now[place], `${path}[${place}]`));
}

/** Of loops, settings, flags and commands; what a program wrote itself is compared in its place. */
function nameOf(item: unknown): string | undefined {
  if (!isObject(item)) return undefined;
  const { name, projection, type } = item;
  if (typeof name === 'string') return name;
  return typeof projection === 'string' ? String(type) : undefined;
}

function shown(value: unknown): string {
  const text = JSON.stringify(value) ?? 'gone';
  return text.length > 120 ? `${text.slice(0, 120)}…` : text;
}
