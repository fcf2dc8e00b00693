/** The cached structure of a schema, for walking a value with it. Querying zod at each step costs more than parsing. */
import { z } from 'zod';

export interface SchemaOutline {
  readonly schema: z.ZodType;
  /** The fields of an object schema. */
  readonly fields: ReadonlyMap<string, SchemaOutline> | undefined;
  /** Whether the schema silently drops unknown fields. */
  readonly dropsUnknown: boolean;
  /** The items of a list, or the values of a record. */
  readonly element: SchemaOutline | undefined;
  /** The keys of a record. */
  readonly key: SchemaOutline | undefined;
  /** The maximum length of a list. */
  readonly lengthMax: number;
  /** The values of an enum. */
  readonly words: readonly string[];
}

/** The outline of a value that the schema does not constrain. */
export const ANYTHING: SchemaOutline = {
  schema: z.unknown(),
  fields: undefined,
  dropsUnknown: false,
  element: undefined,
  key: undefined,
  lengthMax: Number.POSITIVE_INFINITY,
  words: [],
};

const OUTLINES = new WeakMap<z.core.$ZodType, SchemaOutline>();

export function outlineOf(schema: z.core.$ZodType): SchemaOutline {
  const known = OUTLINES.get(schema);
  if (known !== undefined) return known;
  const outline = { ...ANYTHING, ...partsOf(schema as z.ZodType), schema: schema as z.ZodType };
  OUTLINES.set(schema, outline);
  return outline;
}

export function memberOf({ fields, element }: SchemaOutline, name: string): SchemaOutline {
  return (fields === undefined ? element : fields.get(name)) ?? ANYTHING;
}

function partsOf(schema: z.ZodType): Partial<SchemaOutline> | undefined {
  // The cast is safe because the function is selected by the schema's type.
  return PARTS[schema.def.type]?.(schema as never);
}

const wrapped = (schema: z.ZodOptional): SchemaOutline => outlineOf(schema.unwrap());

const PARTS: Readonly<Record<string, (schema: never) => Partial<SchemaOutline>>> = {
  optional: wrapped,
  nullable: wrapped,
  default: wrapped,
  prefault: wrapped,
  readonly: wrapped,
  pipe: (schema: z.ZodPipe) => outlineOf(schema.in),
  enum: ({ options }: z.ZodEnum) => ({ words: options.map(String) }),
  union: ({ options }: z.ZodUnion) => ({ words: options.flatMap((one) => outlineOf(one).words) }),
  array: ({ element, def }: z.ZodArray) => ({
    element: outlineOf(element),
    lengthMax: Math.min(...(def.checks ?? []).map(lengthMaxOf)),
  }),
  record: ({ keyType, valueType }: z.ZodRecord) => ({
    key: outlineOf(keyType),
    element: outlineOf(valueType),
  }),
  object: ({ shape, def }: z.ZodObject<z.ZodRawShape>) => ({
    fields: new Map(Object.entries(shape).map(([name, field]) => [name, outlineOf(field)])),
    dropsUnknown: def.catchall === undefined,
  }),
};

/** An `instanceof` would need `z.core`, and put all of zod's locales into the bundle. */
function lengthMaxOf(check: unknown): number {
  const { def } = (check as z.core.$ZodChecks)._zod;
  return def.check === 'max_length' ? def.maximum : Number.POSITIVE_INFINITY;
}
