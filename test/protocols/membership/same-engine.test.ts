import { expect, test } from 'vitest';
import { JOIN_TOPIC } from '../../../src/protocols/membership/join-handler.ts';
import { withinEngine } from '../../../src/protocols/membership/same-engine.ts';
import { HELLO_TOPIC, requestStoreState } from '../../../src/protocols/membership/store-state.ts';
import { type NodeRpc, Router } from '../../../src/protocols/transport/router.ts';
import { LocalNetworks } from '../../support/protocols/local-network.ts';

function nodes(...engines: readonly string[]): { rpcs: readonly NodeRpc[]; mismatches: string[] } {
  const networks = new LocalNetworks();
  const mismatches: string[] = [];
  const rpcs = engines.map((engine, at) => {
    const router = new Router({ onNoise: () => undefined });
    router.use(
      networks.join({ nodeId: `n${at}`, storeId: `s${at}`, clusterId: undefined }, router),
    );
    const rpc = withinEngine(router, engine, ({ message }) => mismatches.push(message));
    rpc.handle(HELLO_TOPIC, () => Promise.resolve(['empty', `s${at}`]));
    rpc.handle(JOIN_TOPIC, () => Promise.resolve(['learner', 'cluster']));
    return rpc;
  });
  return { rpcs, mismatches };
}

test.each(['raft', 'etcd'])('nodes on %s found a cluster with each other', async (engine) => {
  const { rpcs, mismatches } = nodes(engine, engine);
  expect(await requestStoreState(rpcs[0]!, 'n1')).toEqual({ kind: 'empty', store: 's1' });
  expect(mismatches).toEqual([]);
});

test.each([
  ['raft', 'etcd', /runs with CONSENSUS_MODE=etcd/],
  ['etcd', 'raft', /runs without CONSENSUS_MODE=etcd/],
])('a node on %s neither founds with nor joins one on %s', async (own, other, reason) => {
  const { rpcs, mismatches } = nodes(own, other);
  expect(await requestStoreState(rpcs[0]!, 'n1')).toEqual({ kind: 'unreachable' });
  const answer = await rpcs[0]!.askNode({ nodeId: 'n1' }, JOIN_TOPIC, []);
  expect([answer.text(), answer.text()]).toEqual(['refused', expect.stringMatching(reason)]);
  expect(mismatches).toEqual([expect.stringMatching(/^n0 is refused/)]);
});
