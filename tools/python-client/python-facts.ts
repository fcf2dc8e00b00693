/** The types of facts in the Python client. */
import { componentOfFact } from '../../src/api/openapi/fact-schemas.ts';
import { ALL_FACTS } from '../../src/projections/registry.ts';
import type { PythonTypes, Schema } from './python-types.ts';

type Components = Readonly<Record<string, Schema>>;

const TYPES = [...ALL_FACTS.keys()];

/**
 * Closes each fact, so that it becomes a TypedDict. `Fact` stays a plain dict, because mypy allows neither a read of any
 * key from a union of TypedDicts nor its use as a dict, and programs do both.
 */
export function withPythonFacts(components: Components): Components {
  const closed = TYPES.map(componentOfFact).map(
    (name) => [name, { ...components[name], additionalProperties: false }] as const,
  );
  return { ...components, ...Object.fromEntries(closed), Fact: { type: 'object' } };
}

export function defineFactTypes(types: PythonTypes): void {
  const facts = TYPES.map(componentOfFact).map((name) =>
    types.annotate({ $ref: name }, { name, isInput: false }),
  );
  const patterns = [...new Set(TYPES.flatMap(patternsOf))].sort();
  types.alias(
    'TypedFact',
    'Union',
    facts,
    'A fact that narrows by `fact["type"]`. A newer node can send further types.',
  );
  types.alias('FactType', 'Literal', TYPES.map(quote), 'The name of a fact.');
  types.alias(
    'FactPattern',
    'Literal',
    ['FactType', ...['*', ...patterns].map(quote)],
    'A name, or a pattern whose `*` stands for the first or last words of a name.',
  );
}

function quote(text: string): string {
  return JSON.stringify(text);
}

/** Returns `lock_*` and `*_released` for `lock_released`. */
function patternsOf(type: string): readonly string[] {
  return [...type.matchAll(/_/g)].flatMap(({ index }) => [
    `${type.slice(0, index + 1)}*`,
    `*${type.slice(index)}`,
  ]);
}
