/**
 * Keeps nodes with different engines out of one cluster. Nodes on etcd found and join under topics of their own, and
 * each node refuses the other engine's topics with a reason. Releases without etcd do not understand those topics.
 */
import { LruMap } from '../../base/lru-map.ts';
import type { NodeRpc } from '../transport/router.ts';
import { JOIN_TOPIC } from './join-handler.ts';
import { HELLO_TOPIC } from './store-state.ts';

const TOPICS: readonly string[] = [HELLO_TOPIC, JOIN_TOPIC];
const REPORTED_MAX = 64;

function topicOf(topic: string, isEtcd: boolean): string {
  return isEtcd && TOPICS.includes(topic) ? `etcd-${topic}` : topic;
}

/**
 * Returns the channel through which a node founds or joins a cluster.
 * @param onMismatch called when a node with the other engine asks for the first time
 */
export function withinEngine(
  exchange: NodeRpc,
  engine: string,
  onMismatch: (error: Error) => void,
): NodeRpc {
  const isEtcd = engine === 'etcd';
  const reason = `all nodes of a cluster need the same engine, and the one that was asked runs ${isEtcd ? 'with' : 'without'} CONSENSUS_MODE=etcd`;
  const reported = new LruMap<true>(REPORTED_MAX);
  for (const topic of TOPICS)
    exchange.handle(topicOf(topic, !isEtcd), ({ nodeId }) => {
      if (reported.get(nodeId) === undefined)
        onMismatch(new Error(`${nodeId} is refused: ${reason}`));
      reported.set(nodeId, true);
      return Promise.resolve(['refused', reason]);
    });
  return {
    handle: (topic, handler) => exchange.handle(topicOf(topic, isEtcd), handler),
    askNode: (to, topic, ...rest) => exchange.askNode(to, topicOf(topic, isEtcd), ...rest),
  };
}
