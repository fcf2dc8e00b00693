/**
 * JSON from strangers: parsed within bounds.
 *
 * What comes in is data for rules that every node runs, so it is refused when it nests deeper than
 * JSON_DEPTH_MAX (a deep enough value would exhaust the stack of whoever walks it), names `__proto__`
 * (a value that is copied member by member would change its prototype) or has a number that is too large for a double.
 */

/** Levels of arrays and objects in one value; beyond it the value is refused. */
export const JSON_DEPTH_MAX = 64;

/** Bytes of a frame from a client of the stream; a larger one closes the connection (websocket close code 1009). */
export const FRAME_BYTES_MAX = 1024 * 1024;

export type JsonRead =
  | { readonly kind: 'json'; readonly value: unknown }
  | { readonly kind: 'malformed'; readonly detail: string };

/** Parses JSON text. Never throws. */
export function readJson(text: string): JsonRead {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch (error) {
    return { kind: 'malformed', detail: (error as SyntaxError).message };
  }
  const fault = faultIn(value, JSON_DEPTH_MAX);
  return fault === undefined ? { kind: 'json', value } : { kind: 'malformed', detail: fault };
}

/** Whether it is an object or a list. */
export function isParent(value: unknown): value is object {
  return typeof value === 'object' && value !== null;
}

/** Says what is wrong with a value, if anything; looks `levels` deep and no deeper. */
function faultIn(value: unknown, levels: number): string | undefined {
  if (typeof value === 'number') return faultOfNumber(value);
  return isParent(value) ? faultOfObject(value, levels) : undefined;
}

/** Schemas would say so of each one by itself, which takes seconds for a body full of them. */
function faultOfNumber(value: number): string | undefined {
  return Number.isFinite(value) ? undefined : 'a number beyond ±1.8e308; send it as a string';
}

function faultOfObject(value: object, levels: number): string | undefined {
  if (levels === 0)
    return `nested deeper than ${JSON_DEPTH_MAX} levels; flatten it, or send the inner part as a string`;
  return Array.isArray(value) ? faultOfList(value, levels - 1) : faultAmong(value, levels - 1);
}

function faultOfList(items: readonly unknown[], levels: number): string | undefined {
  for (const item of items) {
    const fault = faultIn(item, levels);
    if (fault !== undefined) return fault;
  }
  return undefined;
}

function faultAmong(members: object, levels: number): string | undefined {
  // What JSON.parse made has own members only, and `__proto__` is one of them: nothing is copied to look.
  for (const name in members) {
    if (name === '__proto__') return 'a member named __proto__; rename it';
    const fault = faultIn((members as Readonly<Record<string, unknown>>)[name], levels);
    if (fault !== undefined) return fault;
  }
  return undefined;
}
