import { expect, onTestFinished, test } from 'vitest';
import { packr } from '../../../src/log/format/command.ts';
import { type Members, NO_MEMBERS } from '../../../src/log/format/members.ts';
import {
  ClusterJoiner,
  type ClusterJoinerOptions,
} from '../../../src/protocols/membership/cluster-joiner.ts';
import { Fields } from '../../../src/protocols/transport/fields.ts';
import { VirtualClock } from '../../support/virtual-clock.ts';

const SELF = { id: 'a', store: 'new', addresses: [] };
const OLD_MEMBERS: Members = {
  voters: ['a', 'b'].map((id) => ({ id, store: 'old', addresses: [id] })),
  outgoing: [],
  learners: [],
};

/** The only voter of its settings, on an empty store. `callers` holds the response of each connected node. */
function loneNode() {
  const clock = new VirtualClock();
  const callers = new Map<string, readonly unknown[]>();
  const handlers = new Map<string, () => Promise<unknown>>();
  const steps = new Set<string>();
  const record = (step: string) => () => Promise.resolve(steps.add(step));
  const joining = new ClusterJoiner({
    self: SELF,
    voters: [SELF],
    join: [],
    listenFor: 3_000,
    connected: () => [...callers.keys()],
    mustJoin: record('must join'),
    belong: record('belong'),
    engine: {
      members: () => NO_MEMBERS,
      status: () => ({ commit_index: 0 }),
      found: record('found'),
    },
    exchange: {
      handle: (topic: string, handler: () => Promise<unknown>) => handlers.set(topic, handler),
      askNode: ({ nodeId }: { readonly nodeId: string }, topic: string) => {
        if (topic === 'join') steps.add(`ask ${nodeId}`);
        const response = topic === 'join' ? ['leader', ''] : callers.get(nodeId);
        return Promise.resolve(Fields.of(packr.pack(response)));
      },
    },
    clock,
    isJoining: () => true,
    isTaken: () => false,
    onProgress: () => undefined,
  } as unknown as ClusterJoinerOptions);
  joining.start();
  onTestFinished(() => joining.stop());
  const after = async (milliseconds: number): Promise<readonly string[]> => {
    for (let passed = 0; passed < milliseconds; passed += 50) await clock.advance(50);
    return [...steps];
  };
  return { callers, handlers, after };
}

test('the only voter founds after it has listened, also if empty nodes are connected', async () => {
  const { callers, after } = loneNode();
  callers.set('b', ['empty', 'store of b']);
  expect(await after(2_900)).toEqual([]);
  expect(await after(1_000)).toEqual(['belong', 'found']);
});

test('it joins a member that connects meanwhile, and founds nothing when that member is gone', async () => {
  const { callers, after } = loneNode();
  await after(2_000);
  callers.set('b', ['member', 'cluster', OLD_MEMBERS]);
  await after(500);
  callers.clear();
  expect(await after(10_000)).toEqual(['must join', 'belong', 'ask b']);
});

test('it does not found while a connected node has not said what it belongs to', async () => {
  const { callers, after } = loneNode();
  callers.set('b', ['not-understood']);
  expect(await after(10_000)).toEqual([]);
});

test('it does not offer its store to other founders', async () => {
  expect(await loneNode().handlers.get('hello')?.()).toEqual(['listening']);
});
