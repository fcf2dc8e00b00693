/** The structure of a schema, for walking a value beside it. Asking zod at every step cost more than parsing the value. */
import { z } from 'zod';

export interface Outline {
  readonly schema: z.ZodType;
  /** Of an object. */
  readonly fields: ReadonlyMap<string, Outline> | undefined;
  /** Whether the schema drops unknown fields without a word. */
  readonly dropsUnknown: boolean;
  /** The items of a list, or the values of a record. */
  readonly element: Outline | undefined;
  /** The names in a record. */
  readonly key: Outline | undefined;
  /** The most items of a list. */
  readonly lengthMax: number;
  /** The words that an enumeration takes. */
  readonly words: readonly string[];
}

/** Of a value about which the schema says nothing. */
export const ANYTHING: Outline = {
  schema: z.unknown(),
  fields: undefined,
  dropsUnknown: false,
  element: undefined,
  key: undefined,
  lengthMax: Number.POSITIVE_INFINITY,
  words: [],
};

const OUTLINES = new WeakMap<z.core.$ZodType, Outline>();

export function outlineOf(schema: z.core.$ZodType): Outline {
  const known = OUTLINES.get(schema);
  if (known !== undefined) return known;
  const outline = { ...ANYTHING, ...partsOf(schema as z.ZodType), schema: schema as z.ZodType };
  OUTLINES.set(schema, outline);
  return outline;
}

export function memberOf({ fields, element }: Outline, name: string): Outline {
  return (fields === undefined ? element : fields.get(name)) ?? ANYTHING;
}

function partsOf(schema: z.ZodType): Partial<Outline> | undefined {
  // Each entry of the table takes the schemas of its type.
  return PARTS[schema.def.type]?.(schema as never);
}

const wrapped = (schema: z.ZodOptional): Outline => outlineOf(schema.unwrap());

const PARTS: Readonly<Record<string, (schema: never) => Partial<Outline>>> = {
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

function lengthMaxOf(check: unknown): number {
  return check instanceof z.core.$ZodCheckMaxLength
    ? check._zod.def.maximum
    : Number.POSITIVE_INFINITY;
}
