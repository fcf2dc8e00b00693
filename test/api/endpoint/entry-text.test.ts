import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { entryJson } from '../../../src/api/wire/entry.ts';
import { ENTRY_BYTES_MAX, entryText } from '../../../src/api/endpoint/entry-text.ts';
import type { Entry } from '../../../src/log/format/command.ts';
import type { Outcome } from '../../../src/projections/state-machine/outcome.ts';
import { runs } from '../../property-runs.ts';

/** The end of an item, with a result of so many characters. */
function completed(result: object): { readonly entry: Entry; readonly outcome: Outcome } {
  const data = { work_id: 'w', token: 3, result };
  const fact = { type: 'work_completed', work_id: 'w', token: 3, result };
  const entry = { index: 7, term: 1, at: 5, type: 'complete_work', data };
  return { entry, outcome: { kind: 'applied', facts: [fact] } };
}

interface Read {
  readonly data: Readonly<Record<string, unknown>>;
  readonly facts: readonly object[];
  readonly left_out?: { readonly members: readonly string[]; readonly path: string };
}

function read({ entry, outcome }: ReturnType<typeof completed>, group = 'main'): Read {
  return JSON.parse(entryText({ entry, outcome, group })) as Read;
}

test('an entry that fits is sent as it is', () => {
  const { entry, outcome } = completed({ text: 'x'.repeat(400_000) });
  expect(read({ entry, outcome })).toEqual(entryJson(entry, outcome));
});

test('an entry that would be too long for a frame carries its result once', () => {
  const result = { text: 'x'.repeat(600_000) };
  const sent = read(completed(result));
  expect(sent.data['result']).toEqual(result);
  expect(sent.facts).toEqual([{ type: 'work_completed', work_id: 'w', token: 3 }]);
  expect(sent.left_out).toEqual({ members: ['/facts/0/result'], path: '/v1/log/7' });
});

test('what is too long even so is left out, and the entry says where all of it is read', () => {
  const sent = read(completed({ text: '€'.repeat(400_000) }), 'job/a');
  expect(sent.data).toEqual({ work_id: 'w', token: 3 });
  expect(sent.left_out).toEqual({
    members: ['/facts/0/result', '/data/result'],
    path: '/v1/groups/job%2Fa/log/7',
  });
});

test('no entry is longer than a frame takes', () => {
  const text = fc.tuple(fc.constantFrom('x', 'ü', '€', '\u0001', '"'), fc.nat(500_000));
  const many = fc.array(text, { maxLength: 5 });
  fc.assert(
    fc.property(many, fc.nat(3000), (texts, count) => {
      const result = Object.fromEntries(texts.map(([sign, length], n) => [n, sign.repeat(length)]));
      const { entry } = completed(result);
      const facts = Array.from({ length: count }, (_, n) => ({
        type: 'f',
        id: 'i'.repeat(n % 500),
      }));
      const outcome = { kind: 'applied', facts, results: facts } as const;
      const bytes = Buffer.byteLength(entryText({ entry, outcome, group: 'main' }));
      expect(bytes).toBeLessThanOrEqual(ENTRY_BYTES_MAX);
    }),
    runs(25),
  );
});
