/** The schema of a query parameter that names a time in the past. */
import { z } from 'zod';
import { isBare, parseDuration } from '../../base/quantities.ts';
import type { Milliseconds } from '../../base/time.ts';

/** A time in ms since the epoch, or a duration before the request. */
export type PastTime = { readonly at: Milliseconds } | { readonly ago: Milliseconds };

export const TIME_FORMS =
  'milliseconds since 1970, a time with a zone such as 2030-01-31T08:00:00Z, or a duration before now such as 2h';

const ISO = z.union([
  z.iso.datetime({ offset: true }),
  z.iso.datetime({ offset: true, precision: -1 }),
]);

export const PAST_TIME = z
  .string()
  .refine((text) => parsePastTime(text) !== undefined, `send ${TIME_FORMS}`)
  .transform((text) => parsePastTime(text) ?? z.NEVER);

export function resolveTime(time: PastTime, now: Milliseconds): Milliseconds {
  return 'at' in time ? time.at : now - time.ago;
}

function parsePastTime(text: string): PastTime | undefined {
  // Other numbers are probably seconds or an index.
  if (isBare(text)) return /^(?:0|\d{12,14})$/.test(text) ? { at: Number(text) } : undefined;
  const ago = parseDuration(text);
  return ago === undefined ? parseIsoTime(text) : { ago };
}

function parseIsoTime(text: string): PastTime | undefined {
  // A plus sign that was not escaped in the URL arrives as a space.
  const iso = text.replace(/ (?=\d\d:\d\d$)/, '+');
  return ISO.safeParse(iso).success ? { at: Date.parse(iso) } : undefined;
}
