/**
 * Before a node discards its damaged store, it confirms with its peers that the cluster has a quorum without that
 * store.
 *
 * ```
 *  ["confirm"]   the sender is a member, and the leader reaches a quorum ─▶ ["confirmed", cluster]
 *                otherwise ───────────────────────────────────────────────▶ ["refused", reason]
 * ```
 *
 * The damaged store is closed during the request, so it is not part of that quorum. The quorum holds every acknowledged
 * entry and can admit a replacement store. Without a quorum, the remains of the damaged store may be needed, so the
 * store is left untouched.
 */
import { sleep } from '../../base/sleep.ts';
import { membersById } from '../../log/format/members.ts';
import type { Clock, Milliseconds } from '../../base/time.ts';
import type { MemberEngine } from '../engine.ts';
import type { PeerIdentity } from '../transport/network.ts';
import type { NodeRpc } from '../transport/router.ts';

const CONFIRM_TOPIC = 'confirm';
const PAUSE_MS: Milliseconds = 250;

export interface ConfirmHandlerOptions {
  readonly engine: Pick<MemberEngine, 'members' | 'read'>;
  readonly clusterId: () => string;
}

/** Registers the handler for `confirm` requests. */
export function registerConfirmHandler(exchange: NodeRpc, confirmer: ConfirmHandlerOptions): void {
  exchange.handle(CONFIRM_TOPIC, (from) => confirm(from, confirmer));
}

async function confirm(
  { nodeId }: PeerIdentity,
  { engine, clusterId }: ConfirmHandlerOptions,
): Promise<readonly [string, string]> {
  if (!membersById(engine.members()).has(nodeId))
    return ['refused', `${nodeId} is not a member of this cluster`];
  const read = await engine.read();
  if (read.kind === 'at') return ['confirmed', clusterId()];
  return ['refused', `without ${nodeId} there is no majority (${read.code})`];
}

export interface ConfirmRequestOptions {
  readonly exchange: NodeRpc;
  readonly addresses: readonly string[];
  readonly clock: Clock;
  /** The total time after which retries stop. */
  readonly timeout: Milliseconds;
}

export type Confirmation =
  | { readonly kind: 'confirmed'; readonly clusterId: string }
  | { readonly kind: 'refused'; readonly reason: string };

/** Sends `confirm` to all addresses, and retries until one node confirms or the timeout expires. */
export async function requestConfirmation(asking: ConfirmRequestOptions): Promise<Confirmation> {
  const { clock, timeout } = asking;
  const until = clock.monotonic() + timeout;
  let last = await askAll(asking);
  while (last.kind === 'refused' && clock.monotonic() < until) {
    await sleep(clock, PAUSE_MS);
    last = await askAll(asking);
  }
  return last;
}

const SILENCE: Confirmation = { kind: 'refused', reason: 'no other node answers' };

async function askAll({ exchange, addresses }: ConfirmRequestOptions): Promise<Confirmation> {
  const answers = await Promise.all(addresses.map((address) => askOne(exchange, address)));
  const heard = answers.filter((answer) => answer !== undefined);
  return heard.find(({ kind }) => kind === 'confirmed') ?? heard[0] ?? SILENCE;
}

/** Returns undefined if the node does not respond, or runs an older build that does not support the request. */
async function askOne(exchange: NodeRpc, address: string): Promise<Confirmation | undefined> {
  try {
    const answer = await exchange.askNode({ address }, CONFIRM_TOPIC, []);
    const [verdict, detail] = [answer.text(), answer.text()];
    if (verdict === 'confirmed') return { kind: verdict, clusterId: detail };
    return { kind: 'refused', reason: detail };
  } catch {
    return undefined;
  }
}
