/** Addresses of nodes as people write them, and what is said where nothing answers or the answer is strange. */
import type { z } from 'zod';
import { isUntrusted } from '../client/failures.ts';
import { CommandFault, EXIT } from './exit.ts';

/** @throws CommandFault where the text is no address */
export function readAddress(text: string): string {
  if (!URL.canParse(text) || !/^https?:/.test(text))
    throw new CommandFault(
      EXIT.usage,
      `"${text}" is not an address; write it like http://127.0.0.1:8770`,
    );
  return text.replace(/\/+$/, '');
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
