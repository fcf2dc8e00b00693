/** Addresses of nodes as people write them, and what is said where nothing answers or the answer is strange. */
import type { z } from 'zod';
import { isUntrusted } from '../../client/failures.ts';
import { unquoted } from '../../config/env-value.ts';
import { urlIn } from '../../config/values.ts';
import { CommandFault, EXIT } from './exit.ts';
import { harmless } from './text.ts';

/** A path is kept, since a proxy may serve a node below one. @throws CommandFault where the text is no address */
export function readAddress(text: string): string {
  const url = urlIn(unquoted(text));
  if (url === undefined)
    throw new CommandFault(
      EXIT.usage,
      `"${harmless(text)}" is not an address; write --url, --join or QUORATE_URL like http://127.0.0.1:8770 or http://[::1]:8770`,
    );
  if (url.username + url.password !== '')
    throw new CommandFault(
      EXIT.usage,
      `the address of ${url.host} has a user or a password; remove them, and pass a token in QUORATE_TOKEN`,
    );
  // The dashboard and the docs show addresses with a query, a fragment or /v1, which every request adds itself.
  return `${url.origin.replace(/^ws/, 'http')}${url.pathname.replace(/(?:\/v1)?\/*$/, '')}`;
}

/** HTTP libraries refuse other characters in a header, and quote the token when they do. */
export function readToken(token: string | undefined): string | undefined {
  if (token === undefined || /^[\x21-\x7e]*$/.test(token)) return token;
  throw new CommandFault(
    EXIT.usage,
    'the token in --token or QUORATE_TOKEN has a space or a character that is not ASCII; copy only the token, without "Bearer"',
  );
}

/** @param reasons what went wrong, by the addresses that were tried */
export function unreachable(reasons: ReadonlyMap<string, string>): CommandFault {
  const causes = [...reasons].map(([at, reason]) => `${at} (${reason})`).join(', ');
  const detail = [...reasons.values()].some(isUntrusted)
    ? `the certificate of ${causes} is not trusted here; name the file of its authority in NODE_EXTRA_CA_CERTS`
    : `nothing answers at ${causes}; is the node running? ` +
      'Start one with `quorate start`, or name another with --url or QUORATE_URL';
  return new CommandFault(EXIT.unreachable, detail);
}

/** What a schema makes of an answer. @throws CommandFault where the node speaks of something else */
export function understood<Value>(schema: z.ZodType<Value>, answer: unknown): Value {
  const read = schema.safeParse(answer);
  if (read.success) return read.data;
  const [issue] = read.error.issues;
  const where = issue === undefined ? 'its answer' : issue.path.join('.');
  throw new CommandFault(
    EXIT.unreachable,
    `the answer of the node is not valid (${where}); the node may have another version`,
  );
}
