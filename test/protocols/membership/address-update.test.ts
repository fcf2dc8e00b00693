import { expect, test } from 'vitest';
import { AddressUpdate } from '../../../src/protocols/membership/address-update.ts';
import { until } from '../../support/condition.ts';
import { LocalCluster, type Member } from '../../support/protocols/local-cluster.ts';

function whereabouts({ id, engine, exchange, log }: Member, address: string): AddressUpdate {
  const self = { id, store: log.identity.storeId, addresses: [address] };
  return new AddressUpdate({ exchange, engine: () => engine, self: () => self });
}

function addressesOf(at: Member, id: string): readonly string[] | undefined {
  return at.engine.members().voters.find((voter) => voter.id === id)?.addresses;
}

test('who has moved stands in the log with its new address before the old one, whoever leads, and says so once', async () => {
  const cluster = await LocalCluster.founded(3);
  const members = [...cluster.members.values()];
  const looking = members.map((member) => whereabouts(member, `${member.id}:new`));
  const lookAll = async (): Promise<void> => {
    for (const one of looking) await one.check();
  };
  await until('all are found', async () => {
    await lookAll();
    return members.every((at) =>
      members.every(({ id }) => addressesOf(at, id)?.join() === `${id}:new,${id}`),
    );
  });
  await cluster.untilEqual();
  const last = members.map(({ engine }) => engine.status().last_index);
  await lookAll();
  expect(members.map(({ engine }) => engine.status().last_index)).toEqual(last);
  expect(members[0]!.engine.members()).toMatchObject({ outgoing: [], learners: [] });
});

test('nobody speaks for another, and a store that takes no part is written down nowhere', async () => {
  const cluster = await LocalCluster.founded(3);
  const [follower] = cluster.followers;
  for (const member of cluster.members.values()) whereabouts(member, member.id);
  const stranger = { id: follower!.id, store: 'another', addresses: ['elsewhere'] };
  const other = { ...stranger, id: 'n9' };
  for (const asker of [stranger, other]) {
    const members = { voters: [asker], outgoing: [], learners: [] };
    const answer = await follower!.exchange.askNode({ nodeId: cluster.leader!.id }, 'moved', [
      members,
    ]);
    expect(answer.text()).toBe('refused');
  }
  expect(addressesOf(follower!, follower!.id)).toEqual([follower!.id]);
});
