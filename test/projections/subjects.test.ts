import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { z } from 'zod';
import { parseSubject, parseSubjects } from '../../src/base/subject.ts';
import type { Outcome } from '../../src/projections/state-machine/outcome.ts';
import { GROUP_PROJECTIONS, MAIN_PROJECTIONS } from '../../src/projections/registry.ts';
import {
  OPAQUE_FIELDS,
  subjectFields,
  subjectsOf,
  targetsOf,
} from '../../src/projections/subjects.ts';
import { anyStep, BENCHING } from '../support/projections/any-history.ts';
import { World } from '../support/projections/world.ts';
import { Chronicle } from './chronicle.ts';

/** Text fields that name no subject. Declare a new field here or in `subjects.ts`. */
const NO_SUBJECTS = new Set(
  `type kind status state level verdict command code detail reason error errors actor directive confirmed_by observers name
  addresses leader_addr claimer_addr manager_addr node_addr callback_addr url secret former_secret sealed
  store build version boot digest root sealed_root history base former event
  job_type board_type work_type work_types unique_key group_key capabilities roles model gpu_model`.split(
    /\s+/,
  ),
);

function undeclared(type: string, names: readonly string[]): readonly string[] {
  const isKnown = (name: string): boolean => subjectFields(type).has(name) || NO_SUBJECTS.has(name);
  return names.filter((name) => !isKnown(name)).map((name) => `${type}.${name}`);
}

interface JsonSchema {
  readonly type?: string;
  readonly enum?: unknown;
  readonly properties?: Record<string, JsonSchema>;
  readonly items?: JsonSchema;
  readonly anyOf?: JsonSchema[];
  readonly propertyNames?: unknown;
}

/** Returns the fields of a schema that hold free text or free JSON, outside the opaque objects. */
function textFieldsOf(schema: JsonSchema, name: string): readonly string[] {
  if (schema.type === 'string') return schema.enum === undefined ? [name] : [];
  return OPAQUE_FIELDS.has(name) ? [] : nestedTextFields(schema, name);
}

function nestedTextFields(schema: JsonSchema, name: string): readonly string[] {
  if (schema.propertyNames !== undefined) return [name];
  const parts = [schema.items, schema.anyOf].flat().filter((part) => part !== undefined);
  const fields = Object.entries(schema.properties ?? {});
  return [
    ...parts.flatMap((part) => textFieldsOf(part, name)),
    ...fields.flatMap(([field, part]) => textFieldsOf(part, field)),
  ];
}

function textFieldsIn(value: unknown, name = ''): readonly string[] {
  if (typeof value === 'string') return [name];
  if (OPAQUE_FIELDS.has(name)) return [];
  if (Array.isArray(value)) return value.flatMap((item) => textFieldsIn(item, name));
  return Object.entries(Object(value) as object).flatMap(([field, part]) =>
    textFieldsIn(part, field),
  );
}

function undeclaredIn(type: string, outcome: Outcome): readonly string[] {
  if (outcome.kind === 'refused') return undeclared(type, textFieldsIn(outcome.about));
  if (outcome.kind !== 'applied') return [];
  const ofFacts = outcome.facts.flatMap((fact) => undeclared(fact.type, textFieldsIn(fact)));
  return [...ofFacts, ...undeclared(type, textFieldsIn(outcome.results, 'results'))];
}

describe('every text field is declared as a subject or as none', () => {
  test('in the schemas of commands', () => {
    const projections = [MAIN_PROJECTIONS, ...Object.values(GROUP_PROJECTIONS)].flat();
    const missing = projections
      .flatMap(({ commands }) => Object.entries(commands))
      .flatMap(([type, { schema }]) => {
        const json = z.toJSONSchema(schema, { unrepresentable: 'any' }) as JsonSchema;
        return undeclared(type, textFieldsOf(json, ''));
      });
    expect([...new Set(missing)].join(' ')).toBe('');
  });

  test('in the source, where it is named like an id, which also covers facts that are rarely emitted', () => {
    const folder = join(import.meta.dirname, '../../src/projections');
    const files = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((name) =>
      name.endsWith('.ts'),
    );
    const names = files.flatMap((file) =>
      [
        ...readFileSync(join(folder, file), 'utf8').matchAll(
          /(?<!const )\b(\w+_ids?)\??: (?:readonly )?(?:string|IDENTIFIER)/g,
        ),
      ].map(([, name]) => name!),
    );
    expect(names).toContain('from_node_id');
    expect(undeclared('any', [...new Set(names)])).toEqual([]);
  });

  test('in the facts, results and refusals of a random history', () => {
    const chronicle = new Chronicle({ projections: MAIN_PROJECTIONS, rules: 10 });
    for (const { pause, intent } of [
      ...BENCHING,
      ...fc.sample(anyStep, { numRuns: 1000, seed: 1 }),
    ]) {
      chronicle.at += pause;
      chronicle.meetDuties();
      chronicle.live(intent);
    }
    const missing = [...chronicle.told()].flatMap(({ type, outcome }) =>
      undeclaredIn(type, outcome),
    );
    expect([...new Set(missing)].join(' ')).toBe('');
  });
});

describe('the subjects of an entry', () => {
  function applied(world: World, type: string, data: object) {
    const outcome = world.apply(type, data);
    const entry = world.entries.at(-1)!;
    return { subjects: subjectsOf(entry, outcome), targets: targetsOf(entry, outcome) };
  }

  test('include each item of a batch, and the item that a filter claimed', () => {
    const world = new World().raiseRules();
    const items = [{ work_id: 'a' }, { work_id: 'b', depends_on: ['a'], queue: 'slow' }];
    expect(applied(world, 'add_work_batch', { items })).toEqual({
      subjects: ['work:a', 'queue:default', 'work:b', 'queue:slow'],
      targets: ['work:a', 'work:b'],
    });
    expect(
      applied(world, 'claim_work', { node_id: 'n1', filter: { queues: ['default'] } }),
    ).toEqual({
      subjects: ['machine:n1', 'queue:default', 'work:a'],
      targets: ['work:a'],
    });
  });

  test('include the item that a refusal names, and nothing from the JSON of users', () => {
    const world = new World().raiseRules();
    world.do('add_work', { work_id: 'a', unique_key: 'k' });
    const second = {
      work_id: 'b',
      unique_key: 'k',
      config: { node_id: 'x', items: [{ work_id: 'y' }] },
    };
    expect(applied(world, 'add_work', second)).toEqual({
      subjects: ['work:b', 'queue:default', 'work:a'],
      targets: ['work:b'],
    });
  });

  test.each([
    ['acquire_lock', { name: 'x', owner: 'ann' }, ['lock:x', 'owner:ann']],
    ['assign_job', { job_id: 'x', job_type: 't', node_id: 'n1' }, ['assignment:x', 'machine:n1']],
    ['set_job', { job_id: 'x' }, ['job:x']],
    ['delete_webhook', { id: 'x' }, ['webhook:x']],
    ['destroy_group', { id: 'job/x' }, ['group:job/x']],
  ])('have the kind that fits %s', (type, data, subjects) => {
    expect(applied(new World().raiseRules(), type, data).subjects).toEqual(subjects);
  });
});

test('a subject is parsed with synonyms, and its id may contain colons', () => {
  expect(parseSubjects('node:a:1, Work:W')).toEqual(['machine:a:1', 'work:W']);
  expect(['w1', 'work:', 'wrok:w1', 'constructor:x'].map(parseSubject)).toEqual(
    Array(4).fill(undefined),
  );
});
