/**
 * Declares facts. Their schemas give the types of rules and folds. Facts are not validated at run time, because rules
 * build them from commands that are valid already.
 */
import { z } from 'zod';

export interface FactDeclaration<Fields extends z.ZodRawShape = z.ZodRawShape> {
  /** One sentence that states what became true. */
  readonly summary: string;
  /** The fields of the fact, without `type`. */
  readonly schema: z.ZodObject<Fields>;
  /** Whether the token of a machine sees the fact in its responses. Such a fact must never name a foreign item. */
  readonly shownToMachines: boolean;
}

/** Declarations by fact type. */
export type FactDeclarations = Readonly<Record<string, FactDeclaration>>;

/** The union of the declared facts, or of those with the given types. */
export type FactOf<
  Declared extends FactDeclarations,
  Types extends keyof Declared = keyof Declared,
> = {
  [Type in Types]: Readonly<
    z.output<z.ZodObject<{ type: z.ZodLiteral<Type & string> } & Declared[Type]['schema']['shape']>>
  >;
}[Types];

export function fact<Fields extends z.ZodRawShape>(
  summary: string,
  fields: Fields,
  { shownToMachines = false } = {},
): FactDeclaration<Fields> {
  return { summary, schema: z.object(fields), shownToMachines };
}
