/**
 * Two builds share a log while an upgrade is under way: whatever the newer one knows besides shows in nothing that
 * the older one reads or compares, until the version that came with it is in force.
 */
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { z } from 'zod';
import {
  StateMachine,
  UpgradeRequiredError,
} from '../../../src/projections/state-machine/state-machine.ts';
import {
  command,
  projection,
  type Projection,
} from '../../../src/projections/state-machine/projection.ts';
import { fact } from '../../../src/projections/state-machine/facts.ts';
import { rules } from '../../../src/projections/state-machine/rules.ts';
import {
  cutSnapshot,
  encodeSnapshot,
  restoreSnapshot,
} from '../../../src/projections/state-machine/snapshot.ts';
import { defineTable } from '../../../src/projections/tables/define-table.ts';
import { stateOf, Timeline } from '../timeline.ts';

const NOTED = { noted: fact('A note was written.', { name: z.string() }) };
const NOTE = { name: z.string(), text: z.string().default('') };

/** Notes as the last release has them. */
const OLD_NOTES = defineTable({
  name: 'notes',
  key: (row) => row.name,
  columns: NOTE,
});

const oldNotes = projection({
  name: 'notes',
  summary: 'Notes.',
  tables: [OLD_NOTES],
  commands: {
    note: command({
      summary: 'Notes.',
      traffic: 'data',
      schema: z.strictObject(NOTE),
      decide: (ctx, { name }) => {
        ctx.emit({ type: 'noted', name });
        return undefined;
      },
    }),
  },
  facts: NOTED,
  folds: {
    noted: (tables, { name }, { data }) =>
      tables.of(OLD_NOTES).put({ name, text: (data as { text: string }).text }),
  },
});

/** The same with a colour and tags, which came with version 2. */
const NOTES = defineTable({
  name: 'notes',
  key: (row) => row.name,
  columns: { ...NOTE, colour: z.string() },
  later: { colour: { since: 2, before: 'white' } },
});

const TAGS = defineTable({
  name: 'tags',
  key: (row) => row.tag,
  columns: { tag: z.string() },
  since: 2,
});

const notes = projection({
  name: 'notes',
  summary: 'Notes.',
  tables: [NOTES],
  commands: {
    note: command({
      summary: 'Notes.',
      traffic: 'data',
      schema: z.strictObject({ ...NOTE, colour: z.string().default('white') }),
      former: [{ until: 2, schema: z.strictObject(NOTE) }],
      decide: (ctx, { name }) => {
        ctx.emit({ type: 'noted', name });
        return undefined;
      },
    }),
  },
  facts: NOTED,
  folds: {
    noted: (tables, { name }, { data }) => {
      const { text, colour = 'white' } = data as { text: string; colour?: string };
      tables.of(NOTES).put({ name, text, colour });
    },
  },
});

const tags = projection({
  name: 'tags',
  summary: 'Tags.',
  tables: [TAGS],
  commands: {
    tag: command({
      summary: 'Tags.',
      traffic: 'data',
      since: 2,
      schema: z.object({ tag: z.string() }),
      decide: (ctx, { tag }) => {
        ctx.emit({ type: 'tagged', tag });
        return undefined;
      },
    }),
  },
  facts: { tagged: fact('A tag was added.', TAGS.schema.shape) },
  folds: { tagged: (tables, { tag }) => tables.of(TAGS).put({ tag }) },
});

const OLD = { projections: [rules, oldNotes], rules: 1 };
const NEW = { projections: [rules, notes, tags], rules: 2 };

const IDENTITY = {
  group: 'main',
  incarnation: 0,
  configuration: { voters: [], outgoing: [], learners: [] },
};

function snapshotOf(machine: StateMachine): Buffer {
  return Buffer.concat([...encodeSnapshot(cutSnapshot(machine), IDENTITY)]);
}

async function* once(bytes: Buffer): AsyncGenerator<Buffer> {
  yield bytes;
}

async function restored(
  options: { readonly projections: readonly Projection[]; readonly rules: number },
  bytes: Buffer,
): Promise<StateMachine> {
  const machine = new StateMachine(options);
  await restoreSnapshot(machine, once(bytes));
  return machine;
}

const NAMED = fc.record({ name: fc.constantFrom('a', 'b', 'c'), text: fc.string() });
const COMMANDS = fc.array(fc.oneof(NAMED, fc.record({ tag: fc.string() })), { maxLength: 20 });

describe('a build that knows version 2 beside one that knows version 1', () => {
  test('comes to the same outcomes and writes the same snapshots, whatever is logged', () => {
    const same = fc.property(COMMANDS, (commands) => {
      const [one, other] = [new Timeline(OLD), new Timeline(NEW)];
      for (const data of commands) {
        const type = 'tag' in data ? 'tag' : 'note';
        one.append({ type, data, index: one.machine.position.index + 1, term: 1, at: one.at });
        other.append({
          type,
          data,
          index: other.machine.position.index + 1,
          term: 1,
          at: other.at,
        });
      }
      expect(other.machine.digest()).toBe(one.machine.digest());
      expect(snapshotOf(other.machine).equals(snapshotOf(one.machine))).toBe(true);
    });
    fc.assert(same, { seed: 2, numRuns: 50 });
  });

  test('takes no field of version 2 from clients until that is in force', () => {
    const time = new Timeline(NEW);
    expect(() => time.apply('note', { name: 'a', colour: 'red' })).toThrow('colour');
    time.apply('raise_rules_version', { version: 2 });
    time.apply('note', { name: 'a', colour: 'red' });
    expect(time.machine.tables.of(NOTES).get('a')?.colour).toBe('red');
  });

  test('goes on from a snapshot of the older build, and both forms of its own', async () => {
    const [old, time] = [new Timeline(OLD), new Timeline(NEW)];
    for (const one of [old, time]) one.apply('note', { name: 'a', text: 'first' });
    const upgraded = await restored(NEW, snapshotOf(old.machine));
    expect(stateOf(upgraded)).toEqual(stateOf(time.machine));
    time.apply('raise_rules_version', { version: 2, build: '0.2.0' });
    time.apply('note', { name: 'b', colour: 'red' });
    time.apply('tag', { tag: 'new' });
    expect(stateOf(await restored(NEW, snapshotOf(time.machine)))).toEqual(stateOf(time.machine));
  });

  test('a node that is too old says which build it needs, from the log or a snapshot', async () => {
    const time = new Timeline(NEW);
    time.apply('raise_rules_version', { version: 2, build: '0.2.0' });
    const snapshot = snapshotOf(time.machine);
    const needed = 'install Quorate 0.2.0 or newer';
    await expect(restored({ ...NEW, rules: 1 }, snapshot)).rejects.toThrow(UpgradeRequiredError);
    await expect(restored({ ...NEW, rules: 1 }, snapshot)).rejects.toThrow(needed);
    const old = new Timeline({ ...NEW, rules: 1 });
    old.apply('raise_rules_version', { version: 2, build: '0.2.0' });
    expect(() => old.apply('note', { name: 'a' })).toThrow(needed);
  });
});
