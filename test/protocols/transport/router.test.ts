/** What two nodes say to each other through their routers, as bytes: nodes of other versions have to understand it. */
import { describe, expect, test } from 'vitest';
import { packr } from '../../../src/log/format/command.ts';
import type { Network, PeerIdentity } from '../../../src/protocols/transport/network.ts';
import { type Participant, Router } from '../../../src/protocols/transport/router.ts';

const PEER: PeerIdentity = { nodeId: 'b', storeId: 's-b', clusterId: 'c' };
const JOB = { id: 'job', incarnation: 7 };

class QuestionRouter extends Router {
  override message(): void {
    throw new Error('no messages are sent here');
  }
}

function router() {
  const noise: string[] = [];
  const made = new QuestionRouter({
    onNoise: (from, error) => noise.push(`${from}: ${error.message}`),
  });
  const ask = async (...values: readonly unknown[]): Promise<unknown> =>
    packr.unpack(await made.request(PEER, packr.pack(values)));
  return { router: made, noise, ask };
}

/** Answers with the topic and the first value; a topic it does not know is an error. */
const ECHO: Participant = {
  receive: () => undefined,
  handleRequest: (_from, topic, question) =>
    topic === 'echo' ? Promise.resolve([topic, question.uint()]) : Promise.reject(new Error(topic)),
  handleStream: () => Promise.resolve(['taken']),
  linkUp: () => undefined,
  linkDown: () => undefined,
};

describe('a question', () => {
  test('about the node is answered by the handler of its topic, which is told who asks', async () => {
    const { router: a, ask } = router();
    a.handle('who', ({ nodeId, storeId }, question) =>
      Promise.resolve([nodeId, storeId, question.text()]),
    );
    expect(await ask('who', 'me')).toEqual(['b', 's-b', 'me']);
  });

  test('about a group is answered by its participant, until that leaves', async () => {
    const { router: a, ask } = router();
    const leave = a.join(JOB, ECHO);
    expect(await ask('echo', 'job', 7, 42)).toEqual(['echo', 42]);
    expect(await ask('echo', 'job', 8, 42)).toEqual(['unknown-group']);
    leave();
    expect(await ask('echo', 'job', 7, 42)).toEqual(['unknown-group']);
  });

  test('that a newer node asks is refused with a word that it knows', async () => {
    const { router: a, ask, noise } = router();
    a.join(JOB, ECHO);
    expect(await ask('from-the-future')).toEqual(['not-understood']);
    expect(await ask('from-the-future', 'main', 0)).toEqual(['unknown-group']);
    expect(await ask('from-the-future', 'job', 7)).toEqual(['not-understood']);
    expect(noise).toEqual(['b: field 2 is not a text', 'b: from-the-future']);
  });
});

test('a participant that was replaced does not take its successor along when it leaves', async () => {
  const { router: a, ask } = router();
  const leave = a.join(JOB, { ...ECHO, handleRequest: () => Promise.resolve(['former']) });
  a.join(JOB, ECHO);
  leave();
  expect(await ask('echo', 'job', 7, 1)).toEqual(['echo', 1]);
});

test('a topic has one handler, and there is a limit to topics', () => {
  const { router: a } = router();
  const silent = (): Promise<readonly unknown[]> => Promise.resolve([]);
  a.handle('clock', silent);
  expect(() => a.handle('clock', silent)).toThrow('has a handler already');
  for (let at = 1; at < 64; at += 1) a.handle(`topic ${at}`, silent);
  expect(() => a.handle('one more', silent)).toThrow('more than 64 topics');
});

test('questions leave with their topic first, and the group behind it', async () => {
  const { router: a } = router();
  const sent: unknown[] = [];
  const answer = (to: string, bytes: Uint8Array): Promise<Uint8Array> => {
    sent.push([to, packr.unpack(bytes)]);
    return Promise.resolve(packr.pack(['fine']));
  };
  a.use({ ask: answer, askAddress: answer } as unknown as Network);
  await a.askNode({ nodeId: 'b' }, 'clock', []);
  await a.askNode({ address: 'host:1' }, 'join', [true]);
  const read = await a.ask('b', { group: JOB, topic: 'digest', values: [5] }, 100);
  expect(read.text()).toBe('fine');
  expect(sent).toEqual([
    ['b', ['clock']],
    ['host:1', ['join', true]],
    ['b', ['digest', 'job', 7, 5]],
  ]);
});
