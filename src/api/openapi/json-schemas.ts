/**
 * Converts zod schemas to JSON Schema for OpenAPI.
 *
 * zod puts named schemas under the `$defs` of each schema that uses them. References in an OpenAPI document are
 * relative to the document root, so named schemas are moved to `components.schemas`.
 */
import { z } from 'zod';

export interface JsonSchema {
  readonly [keyword: string]: unknown;
  readonly description?: string;
  readonly properties?: Readonly<Record<string, JsonSchema>>;
  readonly required?: readonly string[];
}

const DEFS = '#/$defs/';
const COMPONENTS = '#/components/schemas/';
/**
 * The prefix that zod gives to unnamed recursive schemas. The only such schema here is "any JSON", which is `{}` in
 * OpenAPI.
 */
const UNNAMED = '__schema';

export class JsonSchemas {
  /** The named schemas collected so far. */
  readonly components: Record<string, JsonSchema> = {};

  of(schema: z.ZodType): JsonSchema {
    const { $defs, ...root } = z.toJSONSchema(schema, {
      io: 'input',
      unrepresentable: 'any',
      override: ({ jsonSchema }) => setIntegerFormat(jsonSchema),
    });
    this.#keep($defs as Readonly<Record<string, JsonSchema>> | undefined);
    return rewriteRefs(root as JsonSchema);
  }

  /** Tells code generators which constant field selects the member of a union of components. */
  discriminate(union: string, propertyName: string): void {
    const schema = this.components[union] as JsonSchema;
    const mapping = choicesOf(schema).map((member) => {
      const { properties } = this.components[nameOf(member) as string] as JsonSchema;
      return [properties?.[propertyName]?.['const'] as string, member['$ref']] as const;
    });
    this.components[union] = {
      ...schema,
      discriminator: { propertyName, mapping: Object.fromEntries(mapping) },
    };
  }

  #keep(definitions: Readonly<Record<string, JsonSchema>> = {}): void {
    const named = Object.entries(definitions).filter(([name]) => !name.startsWith(UNNAMED));
    for (const [name, definition] of named) this.components[name] ??= rewriteRefs(definition);
  }
}

/**
 * Marks unbounded integers as `int64`. Code generators assume 32 bits if no format is given, and fencing tokens are
 * larger.
 */
function setIntegerFormat(schema: z.core.JSONSchema.BaseSchema): void {
  if (schema.type !== 'integer') return;
  if (schema.maximum === Number.MAX_SAFE_INTEGER) {
    delete schema.maximum;
    schema['format'] = 'int64';
  }
  if (schema.minimum === Number.MIN_SAFE_INTEGER) delete schema.minimum;
}

/** Keywords whose values are data, not schemas. */
const DATA: ReadonlySet<string> = new Set(['default', 'examples', 'enum', 'const', 'required']);
/** Keywords to omit. `id` holds the schema's name, which is already its key under `components`. */
const DROPPED: ReadonlySet<string> = new Set(['$schema', 'id', '~standard']);

function rewriteRefs(schema: JsonSchema): JsonSchema {
  const reference = schema['$ref'];
  if (typeof reference === 'string') return { ...schema, ...referenceTo(reference) };
  const keywords = Object.entries(schema).filter(([keyword]) => !DROPPED.has(keyword));
  return Object.fromEntries(keywords.map(([keyword, value]) => [keyword, valueOf(keyword, value)]));
}

function valueOf(keyword: string, value: unknown): unknown {
  if (keyword === 'properties')
    return rewriteProperties(value as Readonly<Record<string, JsonSchema>>);
  return DATA.has(keyword) ? value : rewriteNested(value);
}

function rewriteNested(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(rewriteNested);
  return typeof value === 'object' && value !== null ? rewriteRefs(value as JsonSchema) : value;
}

function referenceTo(reference: string): JsonSchema {
  const name = reference.slice(DEFS.length);
  return name.startsWith(UNNAMED) ? { $ref: undefined } : { $ref: COMPONENTS + name };
}

function rewriteProperties(
  properties: Readonly<Record<string, JsonSchema>>,
): Readonly<Record<string, JsonSchema>> {
  return Object.fromEntries(
    Object.entries(properties).map(([name, schema]) => [name, rewriteRefs(schema)]),
  );
}

/** Returns the alternatives of a schema (`anyOf` or `oneOf`). */
export function choicesOf(schema: JsonSchema): readonly JsonSchema[] {
  return (schema['anyOf'] ?? schema['oneOf'] ?? []) as readonly JsonSchema[];
}

/** Returns the values that a schema enumerates (`enum` or `const`). */
export function valuesOf(schema: JsonSchema): readonly unknown[] {
  return (schema['enum'] ?? ('const' in schema ? [schema['const']] : [])) as readonly unknown[];
}

/** Returns the name of the referenced schema, or undefined if the schema is not a reference. */
export function nameOf({ $ref }: JsonSchema): string | undefined {
  return typeof $ref === 'string' ? $ref.replace(COMPONENTS, '') : undefined;
}
