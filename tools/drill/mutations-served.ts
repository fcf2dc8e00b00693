/** Mutations of the guarantees to clients: fencing tokens, retries and streams. */
import type { Mutation } from './mutation.ts';

export const SERVICE_MUTATIONS: readonly Mutation[] = [
  {
    name: 'older-tokens-hold-a-lock',
    why: "Who held a lock before, and slept, renews or releases what is another's by now.",
    bugs: ['B79'],
    patches: [
      {
        file: 'projections/locks/locks.ts',
        find: 'row.token === token;\n}',
        replace: 'row.token >= token;\n}',
      },
    ],
    tests: ['test/projections/locks/locks.test.ts'],
  },
  {
    name: 'older-tokens-hold-work',
    why: 'Who held an item before, and slept, completes it for whoever holds it by now.',
    bugs: ['B79'],
    patches: [
      {
        file: 'projections/work-queue/holder-commands.ts',
        find: ' : token === row.token;',
        replace: ' : token <= row.token;',
      },
    ],
  },
  {
    name: 'sequence-numbers-are-not-remembered',
    why: 'A session does not know what it was asked before.',
    bugs: ['B78'],
    patches: [
      {
        file: 'projections/state-machine/sessions.ts',
        find: 'put({ ...row, last_seq: seq, last_at: moment.at });',
        replace: 'put({ ...row, last_at: moment.at });',
      },
    ],
  },
  {
    name: 'keys-are-lost-by-snapshots',
    why: 'What was asked with a key is asked anew of a node that began from a snapshot.',
    bugs: ['B78'],
    patches: [
      {
        file: 'projections/state-machine/snapshot.ts',
        find: '    .map((table) => ({ definition: table.definition, ...table.all() }));',
        replace:
          "    .map((table) => ({ definition: table.definition, ...(table.definition.name === 'keys' ? { keys: [], kept: [] } : table.all()) }));",
      },
    ],
    tests: ['test/projections/state-machine/sessions.test.ts'],
  },
  {
    name: 'unknown-outcomes-are-asked-again',
    why: 'A command without a key whose outcome is not known is proposed once more.',
    bugs: ['B78'],
    patches: [
      {
        file: 'protocols/group/proposals.ts',
        find: 'return once !== undefined;',
        replace: 'return once !== null;',
      },
    ],
    tests: ['test/protocols/raft/raft-engine.deep.test.ts'],
  },
  {
    name: 'cursors-ahead-are-of-another-history',
    why: 'A client that heard more from another node is sent away, instead of being waited for.',
    bugs: ['B76'],
    patches: [
      {
        file: 'api/stream/entries/cursor-wait.ts',
        find: '  if (isKnown(group, cursor)) return undefined;',
        replace: '  if (isKnown(group, cursor) || cursor.index >= 0) return undefined;',
      },
    ],
    tests: ['test/api/stream/in-cluster.deep.test.ts'],
  },
  {
    name: 'a-copy-raises-tokens-by-one',
    why: 'A log that goes on from a copy grants tokens that entries granted which are lost.',
    bugs: [],
    patches: [
      {
        file: 'projections/state-machine/token.ts',
        find: 'Math.max(at * TOKENS_PER_MS - after, former + 1)',
        replace: 'Math.max(at * 0 - after, former + 1)',
      },
    ],
    tests: ['test/projections/state-machine/histories.test.ts'],
  },
  {
    name: 'cut-off-nodes-are-silent',
    why: 'A node that is cut off does not tell a subscriber that it cannot determine the newest committed entry.',
    bugs: ['B76'],
    patches: [
      {
        file: 'api/stream/entries/cursor-wait.ts',
        find: "  if (point.kind === 'refused')\n    return problem(",
        replace:
          "  if (point.kind === 'refused') return undefined;\n  if (point.kind === 'refused')\n    return problem(",
      },
    ],
    tests: ['test/api/stream/in-cluster.deep.test.ts'],
  },
  {
    name: 'progress-is-ahead-of-events',
    why: 'A progress mark names what is applied, not what was told.',
    bugs: ['B77'],
    patches: [
      {
        file: 'api/stream/entries/subscription.ts',
        find: '      covered: this.#covered,\n      head,',
        replace: '      covered: head,\n      head,',
      },
    ],
    tests: ['test/api/stream/stream.test.ts'],
  },
  {
    name: 'catching-up-repeats-an-entry',
    why: 'A subscriber that fell behind is told the last entry again.',
    bugs: ['B77'],
    patches: [
      {
        file: 'api/stream/entries/backlog.ts',
        find: 'history.read(after + 1, {})',
        replace: 'history.read(Math.max(1, after), {})',
      },
    ],
    tests: ['test/api/stream/stream.test.ts'],
  },
  {
    name: 'the-hub-reaches-too-far',
    why: 'Where the newest entries begin, a subscriber that is one behind misses one.',
    bugs: ['B77'],
    patches: [
      {
        file: 'api/stream/entries/hub.ts',
        find: '    return after >= this.#first - 1;',
        replace: '    return after >= this.#first - 2;',
      },
      {
        file: 'api/stream/entries/hub.ts',
        find: '    let index = after + 1;',
        replace: '    let index = Math.max(after + 1, this.#first);',
      },
    ],
    tests: ['test/api/stream/stream.test.ts'],
  },
  {
    name: 'full-sockets-are-written-to',
    why: 'What a peer does not take is kept by its socket, without a bound.',
    bugs: ['B80'],
    patches: [
      {
        file: 'protocols/transport/outbox.ts',
        find: '    return this.#queuedBytes + this.#stream.writableLength;',
        replace: '    return this.#queuedBytes;',
      },
      {
        file: 'protocols/transport/outbox.ts',
        find: '    this.#isStalled = this.#stream.writableNeedDrain;',
        replace: '    this.#isStalled = false;',
      },
    ],
    tests: ['test/protocols/transport/links.test.ts'],
  },
  {
    name: 'buffers-are-used-before-they-have-left',
    why: 'The next frame is written over one that waits to be sent.',
    bugs: ['B80'],
    patches: [
      {
        file: 'protocols/transport/frames.ts',
        find: 'const NOTHING: Buffer = Buffer.alloc(0);',
        replace: 'const NOTHING: Buffer = Buffer.alloc(0);\nconst HEAD = Buffer.alloc(HEAD_BYTES);',
      },
      {
        file: 'protocols/transport/frames.ts',
        find: '  const head = Buffer.allocUnsafe(HEAD_BYTES);',
        replace: '  const head = HEAD;',
      },
    ],
    tests: ['test/protocols/transport/links.test.ts'],
  },
];
