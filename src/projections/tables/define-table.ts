/** Declares a table by the schemas of its columns, from which its row type, column order and responses are derived. */
import { z } from 'zod';
import type { TableDefinition } from './table.ts';

type Row<Columns extends z.ZodRawShape> = Readonly<z.output<z.ZodObject<Columns>>>;

interface TableSpec<Columns extends z.ZodRawShape> extends Omit<
  TableDefinition<Row<Columns>>,
  'columns'
> {
  /** The order of the columns is their order in snapshots and digests, so a released table must keep it. */
  readonly columns: Columns;
}

export interface SchemaTable<Columns extends z.ZodRawShape> extends TableDefinition<Row<Columns>> {
  /** Describes a row. Commands and responses take their fields from it. Stored rows are not validated against it. */
  readonly schema: z.ZodObject<Columns>;
}

export type RowOf<Table extends { readonly schema: z.ZodType }> = Readonly<
  z.output<Table['schema']>
>;

export function defineTable<Columns extends z.ZodRawShape>(
  spec: TableSpec<Columns>,
): SchemaTable<Columns> {
  const columns = Object.keys(spec.columns) as (keyof Row<Columns> & string)[];
  return { ...spec, columns, schema: z.object(spec.columns) };
}
