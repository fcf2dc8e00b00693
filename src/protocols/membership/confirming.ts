/**
 * Before a node gives up its damaged store, it asks the others whether they can do without it.
 *
 * ```
 *  ["confirm"]   the asker is a member, and a majority answers the leader ─▶ ["confirmed", cluster]
 *                otherwise ───────────────────────────────────────────────▶ ["refused", reason]
 * ```
 *
 * The damaged store is not open while its node asks, so the majority that answers does not include it. That majority
 * holds everything that was ever acknowledged, and can admit another store in its place. Without a majority, what is
 * left of the damaged store may be needed, so it stays untouched.
 */
import { membersById } from '../../log/format/members.ts';
import type { Clock, Milliseconds } from '../../base/time.ts';
import type { MemberEngine } from '../engine.ts';
import type { PeerIdentity } from '../transport/network.ts';
import type { NodeQuestions } from '../transport/router.ts';

const CONFIRM_TOPIC = 'confirm';
const PAUSE_MS: Milliseconds = 250;

export interface Confirmer {
  readonly engine: Pick<MemberEngine, 'members' | 'read'>;
  readonly clusterId: () => string;
}

/** Has this node answer the question. */
export function answerConfirm(exchange: NodeQuestions, confirmer: Confirmer): void {
  exchange.answer(CONFIRM_TOPIC, (from) => confirm(from, confirmer));
}

async function confirm(
  { nodeId }: PeerIdentity,
  { engine, clusterId }: Confirmer,
): Promise<readonly [string, string]> {
  if (!membersById(engine.members()).has(nodeId))
    return ['refused', `${nodeId} is not a member of this cluster`];
  const read = await engine.read();
  if (read.kind === 'at') return ['confirmed', clusterId()];
  return ['refused', `without ${nodeId} there is no majority (${read.code})`];
}

export interface AskingToConfirm {
  readonly exchange: NodeQuestions;
  readonly addresses: readonly string[];
  readonly clock: Clock;
  /** After so long it gives up. */
  readonly timeout: Milliseconds;
}

export type Confirmation =
  | { readonly kind: 'confirmed'; readonly clusterId: string }
  | { readonly kind: 'refused'; readonly reason: string };

/** Asks all addresses again and again, until one confirms or time is up. */
export async function askToConfirm(asking: AskingToConfirm): Promise<Confirmation> {
  const { clock, timeout } = asking;
  const until = clock.monotonic() + timeout;
  let last = await askAll(asking);
  while (last.kind === 'refused' && clock.monotonic() < until) {
    await new Promise<void>((resolve) => void clock.after(PAUSE_MS, resolve));
    last = await askAll(asking);
  }
  return last;
}

const SILENCE: Confirmation = { kind: 'refused', reason: 'no other node answers' };

async function askAll({ exchange, addresses }: AskingToConfirm): Promise<Confirmation> {
  const answers = await Promise.all(addresses.map((address) => askOne(exchange, address)));
  const heard = answers.filter((answer) => answer !== undefined);
  return heard.find(({ kind }) => kind === 'confirmed') ?? heard[0] ?? SILENCE;
}

/** Undefined: the node does not answer, or is too old to know the question. */
async function askOne(exchange: NodeQuestions, address: string): Promise<Confirmation | undefined> {
  try {
    const answer = await exchange.askNode({ address }, CONFIRM_TOPIC, []);
    const [verdict, detail] = [answer.text(), answer.text()];
    if (verdict === 'confirmed') return { kind: verdict, clusterId: detail };
    return { kind: 'refused', reason: detail };
  } catch {
    return undefined;
  }
}
