/** Scripts of the source systems name a holder instead of sending its fencing token. This module finds that token. */
import type { Reading, ReadonlyTables } from '../../projections/machine/projection.ts';
import { type Endpoint, refusal, type Reply } from '../endpoint/endpoint.ts';
import { WRITE } from '../endpoint/fields.ts';
import { now, staleness } from '../endpoint/query.ts';
import { type Fields, relay } from './source-route.ts';

const CURRENT = { consistency: 'linearizable', timeout: WRITE.timeout.parse(undefined) } as const;

interface NamedRequest {
  readonly params: Fields;
  readonly body: Fields;
  /** The name that the caller sent in place of a token. */
  readonly holder: string;
  /** Returns the token to send for that name. */
  readonly findToken: (tables: ReadonlyTables, moment: Reading) => number | null;
}

/**
 * Relays a request with the token of the named holder. The lookup is linearizable, because the grant may have come from
 * another node. If the holder changes after the lookup, the log refuses the token.
 */
export async function relayAsHolder(
  asked: Parameters<typeof relay>[0],
  endpoint: Endpoint,
  { params, body, holder, findToken }: NamedRequest,
): Promise<Reply> {
  const { main } = asked.serving.node;
  const stale = await staleness(main, CURRENT, asked);
  if (stale !== undefined) return refusal(stale);
  const token = findToken(main.machine.tables, now(main));
  // A retry may find another token, so its idempotency key covers the name instead.
  return relay(asked, endpoint, { params, body: { ...body, token }, keyed: { ...body, holder } });
}
