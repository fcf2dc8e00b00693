/** Parses paths and the URLs of nodes. Every command needs these parsers, so they do not depend on zod. */
import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { unquote } from './env-value.ts';
import { ParseFailure } from './parse-failure.ts';

export const SCHEME = /^(?:http|ws)(s?):\/\//i;

/** Parses the URL of a node's HTTP port. `host:port` defaults to the `http` scheme. */
export function parseNodeUrl(text: string): URL | undefined {
  const url = /^[^/]+:\d+\/?$/.test(text) ? `http://${text}` : text;
  return SCHEME.test(url) && URL.canParse(url) ? new URL(url) : undefined;
}

/** Patterns of invalid paths, such as unexpanded shell syntax, with their error messages. */
const INVALID_PATHS = [
  [/^$/, 'is not a path'],
  [/\uFFFD/, 'is not UTF-8; save it in that encoding'],
  [/\$[{A-Z]|^~/, 'only a shell would expand; write the whole path, or begin it with ~/'],
  [/^["'“]|["”]$/, 'has a quote without its partner; remove it'],
] as const;

/**
 * Removes the quotes of a path and expands `~`. If the literal text is an existing path, it is used unchanged, because
 * older builds did no expansion and may have stored data there.
 */
export function parsePath(
  given: string,
  exists: (path: string) => boolean = existsSync,
): string | ParseFailure {
  const text = given.trim();
  const tidy = unquote(text).replace(/^~(?=\/|$)/, () => homedir());
  const found = [text, tidy].find(exists);
  return found ?? checkPath(tidy);
}

function checkPath(path: string): string | ParseFailure {
  const slip = INVALID_PATHS.find(([form]) => form.test(path));
  return slip === undefined ? path : new ParseFailure(slip[1]);
}
