/** Parses node addresses and tokens, and creates the errors for unreachable nodes and invalid responses. */
import type { z } from 'zod';
import { ProxyError } from '../../base/env-proxy.ts';
import { isUntrusted, reasonOf, toQuorateError } from '../../client/connection/failures.ts';
import { unquote } from '../../config/env-value.ts';
import { parseNodeUrl } from '../../config/locations.ts';
import { CommandError, EXIT } from './exit.ts';
import { escapeControls } from '../../base/terminal-text.ts';

/**
 * Parses and normalizes a node address. The path is kept, because a proxy may serve a node under a path prefix.
 * @throws CommandError if the text is not an address.
 */
export function readAddress(text: string): string {
  const url = parseNodeUrl(unquote(text));
  if (url === undefined)
    throw new CommandError(
      EXIT.usage,
      `"${escapeControls(text)}" is not an address; write --url, --join or QUORATE_URL like http://127.0.0.1:8770 or http://[::1]:8770`,
    );
  if (url.username + url.password !== '')
    throw new CommandError(
      EXIT.usage,
      `the address of ${url.host} has a user or a password; remove them, and pass a token in QUORATE_TOKEN`,
    );
  // Addresses copied from the dashboard or the docs may have a query, a fragment or /v1. Strip them, since every
  // request adds /v1 itself.
  return `${url.origin.replace(/^ws/, 'http')}${url.pathname.replace(/(?:\/v1)?\/*$/, '')}`;
}

/**
 * Checks that the token is printable ASCII. HTTP libraries reject other characters in a header, and include the token
 * in their error message.
 */
export function readToken(token: string | undefined): string | undefined {
  if (token === undefined || /^[\x21-\x7e]*$/.test(token)) return token;
  throw new CommandError(
    EXIT.usage,
    'the token in --token or QUORATE_TOKEN has a space or a character that is not ASCII; copy only the token, without "Bearer"',
  );
}

/**
 * Creates the error for the case that no node is reachable.
 * @param errors the connection error of each address that was tried
 */
export function unreachableError(errors: ReadonlyMap<string, unknown>): CommandError {
  const proxied = [...errors].find(([, error]) => error instanceof ProxyError);
  if (proxied !== undefined)
    return new CommandError(EXIT.unreachable, toQuorateError(...proxied).detail);
  const reasons = new Map([...errors].map(([at, error]) => [at, reasonOf(error)]));
  const causes = [...reasons].map(([at, reason]) => `${at} (${reason})`).join(', ');
  const detail = [...reasons.values()].some(isUntrusted)
    ? `the certificate of ${causes} is not trusted here; name the file of its authority in NODE_EXTRA_CA_CERTS`
    : `nothing answers at ${causes}; is the node running? ` +
      'Start one with `quorate start`, or name another with --url or QUORATE_URL';
  return new CommandError(EXIT.unreachable, detail);
}

/**
 * Parses a node's response with a schema.
 * @throws CommandError if the response does not match.
 */
export function parseResponse<Value>(schema: z.ZodType<Value>, answer: unknown): Value {
  const read = schema.safeParse(answer);
  if (read.success) return read.data;
  const [issue] = read.error.issues;
  const where = issue === undefined ? 'its answer' : issue.path.join('.');
  throw new CommandError(
    EXIT.unreachable,
    `the answer of the node is not valid (${where}); the node may have another version`,
  );
}
