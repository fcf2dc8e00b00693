/**
 * Describes each fact as a component of the OpenAPI document.
 *
 * ```
 *  Fact ─┬─ KnownFact ── WorkAddedFact | WorkFailedFact | …     discriminated by `type`
 *        └─ NewerFact                                           any `type`, so that old clients read new nodes
 * ```
 *
 * The schemas of responses refer to a plain `Fact`, which is replaced here. So the facts are converted once, and not for
 * each of the operations that return them.
 */
import { z } from 'zod';
import { ALL_FACTS, type ListedFact } from '../../projections/registry.ts';
import { REPEATED_FIELDS } from '../../projections/state-machine/stored-outcome.ts';
import type { JsonSchemas } from './json-schemas.ts';
import { camelCase } from './operations.ts';

const REPEATED: Readonly<Record<string, string>> = REPEATED_FIELDS;

/** Returns the name of a fact's component, such as `WorkFailedFact`. */
export function componentOfFact(type: string): string {
  return camelCase(['', ...type.split('_'), 'fact']);
}

/** Returns the schema of a fact as a node sends it. */
export function sentFactSchema({ type, summary, schema: { shape } }: ListedFact): z.ZodObject {
  const fields = Object.entries(shape as Readonly<Record<string, z.ZodType>>).map(
    ([name, field]) =>
      [name, name === REPEATED[type] ? optionalInLongEntries(field) : field] as const,
  );
  return z
    .looseObject({
      type: z.literal(type).describe('The name of the fact.'),
      ...Object.fromEntries(fields),
    })
    .meta({ id: componentOfFact(type), description: summary });
}

function optionalInLongEntries(field: z.ZodType): z.ZodType {
  return field
    .optional()
    .describe(`${field.description} A shortened entry has it only in \`data\`.`);
}

/** Adds the facts to the components, and makes `Fact` their union. */
export function addFactSchemas(schemas: JsonSchemas): void {
  const facts = [...ALL_FACTS.values()].map(sentFactSchema) as [z.ZodObject, ...z.ZodObject[]];
  const known = z
    .discriminatedUnion('type', facts)
    .meta({ id: 'KnownFact', description: 'A fact that this node knows.' });
  const newer = z.looseObject({ type: z.string().describe('The name of the fact.') }).meta({
    id: 'NewerFact',
    description: 'A fact of a newer node. Ignore types and fields that you do not know.',
  });
  schemas.components['Fact'] = schemas.of(
    z
      .union([known, newer])
      .describe('A change that an entry made. Its fields depend on its `type`.'),
  );
  schemas.discriminate('KnownFact', 'type');
}
