/** Looks up fencing tokens for legacy clients, which send the holder's name instead of its token. */
import type { QueryMoment, ReadonlyTables } from '../../projections/state-machine/projection.ts';
import { type Endpoint, refusal, type Reply } from '../endpoint/endpoint.ts';
import { WRITE } from '../endpoint/fields.ts';
import { now, waitUntilFresh } from '../endpoint/query.ts';
import { type Fields, relay } from './legacy-route.ts';

const CURRENT = { consistency: 'linearizable', timeout: WRITE.timeout.parse(undefined) } as const;

interface NamedRequest {
  readonly params: Fields;
  readonly body: Fields;
  /** The name that the caller sent in place of a token. */
  readonly holder: string;
  /** Returns the token to send for that name. */
  readonly findToken: (tables: ReadonlyTables, moment: QueryMoment) => number | null;
}

/**
 * Relays a request with the token of the named holder. The lookup is linearizable, because the token may have been
 * granted through another node. If the holder changes after the lookup, the command is rejected.
 */
export async function relayAsHolder(
  asked: Parameters<typeof relay>[0],
  endpoint: Endpoint,
  { params, body, holder, findToken }: NamedRequest,
): Promise<Reply> {
  const { main } = asked.serving.node;
  const stale = await waitUntilFresh(main, CURRENT, asked);
  if (stale !== undefined) return refusal(stale);
  const token = findToken(main.machine.tables, now(main));
  // A retry may find a different token, so the idempotency fingerprint covers the holder's name instead.
  return relay(asked, endpoint, { params, body: { ...body, token }, keyed: { ...body, holder } });
}
