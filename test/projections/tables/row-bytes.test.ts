import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { bytesOf } from '../../../src/projections/tables/row-bytes.ts';
import { Table, type TableDefinition } from '../../../src/projections/tables/table.ts';
import { runs } from '../../property-runs.ts';

interface Note {
  readonly id: string;
  readonly body: unknown;
  readonly isOver: boolean;
}

const NOTES: TableDefinition<Note> = {
  name: 'notes',
  key: (row) => row.id,
  columns: ['id', 'body', 'isOver'],
  heavy: { columns: ['body'], isEnded: (row) => row.isOver },
};

const table = (): Table<Note> => new Table(NOTES, () => undefined);

test('a value weighs as much as it says, whatever its form', () => {
  expect(bytesOf({ text: 'x'.repeat(10_000) })).toBeCloseTo(10_000, -2);
  expect(bytesOf(['ü'.repeat(1000)])).toBeCloseTo(2000, -2);
  expect([bytesOf({}), bytesOf([])]).toEqual([0, 0]);
});

test('whatever happened to its rows, a table weighs what one does that was filled with them at once', () => {
  const step = fc.record({
    id: fc.constantFrom('a', 'b', 'c'),
    body: fc.option(fc.jsonValue()),
    isOver: fc.boolean(),
    isGone: fc.boolean(),
  });
  fc.assert(
    fc.property(fc.array(step, { maxLength: 30 }), (steps) => {
      const [changed, anew] = [table(), table()];
      for (const { isGone, ...row } of steps)
        if (isGone) changed.remove(row.id);
        else changed.put(row);
      for (const row of changed.rows()) anew.put(row);
      const weighed = ({
        bytes,
        endedBytes: bytesOfOver,
        endedPayloadBytes: saidOver,
      }: Table<Note>): readonly number[] => [bytes, bytesOfOver, saidOver];
      expect(weighed(changed)).toEqual(weighed(anew));
    }),
    runs(300),
  );
});
