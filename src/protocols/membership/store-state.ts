/**
 * The `hello` request, which a node with an empty store sends to its peers before founding a cluster.
 *
 *   request   ["hello"]
 *   response  ["member", cluster id, committed members] | ["empty", store id] | ["listening"]
 *
 * A node responds with "listening" if it may found a cluster alone. Other nodes must not count its store as a founder.
 */
import type { Members } from '../../log/format/members.ts';
import type { Fields } from '../transport/fields.ts';
import type { NodeRpc } from '../transport/router.ts';

export const HELLO_TOPIC = 'hello';

export interface MemberState {
  readonly kind: 'member';
  readonly clusterId: string;
  readonly members: Members;
}

export type StoreState =
  | MemberState
  | { readonly kind: 'empty'; readonly store: string }
  | { readonly kind: 'listening' }
  | { readonly kind: 'unreachable' };

export async function requestStoreState(exchange: NodeRpc, nodeId: string): Promise<StoreState> {
  try {
    return decodeState(await exchange.askNode({ nodeId }, HELLO_TOPIC, []));
  } catch {
    return { kind: 'unreachable' };
  }
}

function decodeState(response: Fields): StoreState {
  const kind = response.text();
  if (kind === 'empty') return { kind, store: response.text() };
  if (kind === 'member') return { kind, clusterId: response.text(), members: response.members() };
  return { kind: kind === 'listening' ? kind : 'unreachable' };
}
