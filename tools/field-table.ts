/** The Markdown that the generated pages of commands and facts share. */
import { choicesOf, type JsonSchema, valuesOf } from '../src/api/openapi/json-schemas.ts';

/** Returns the cell `value` of a field, given its kind in words. */
type FormatValue = (kind: string, isRequired: boolean, schema: JsonSchema) => string;

/** `work_queue` → Work queue. */
export function titleOf(name: string): string {
  const words = name.replaceAll(/[-_]/g, ' ');
  return words.charAt(0).toUpperCase() + words.slice(1);
}

/** Returns the lines of a table with a row for each field, also for nested ones. Without fields there are no lines. */
export function fieldTable(schema: JsonSchema, format: FormatValue): readonly string[] {
  const rows = rowsIn(schema, '', format);
  return rows.length === 0 ? [] : ['| field | value | meaning |', '|---|---|---|', ...rows, ''];
}

function rowsIn(
  { properties = {}, required = [] }: JsonSchema,
  path: string,
  format: FormatValue,
): readonly string[] {
  return Object.entries(properties).flatMap(([name, schema]) => {
    const field = `${path}${name}`;
    const { description = '' } = schema;
    const cells = [
      `\`${field}\``,
      format(kindOf(schema), required.includes(name), schema),
      description,
    ];
    return [`| ${cells.map(cellOf).join(' | ')} |`, ...rowsWithin(schema, field, format)];
  });
}

function cellOf(text: string): string {
  return text.replaceAll('|', '\\|').replaceAll('\n', ' ');
}

function rowsWithin(schema: JsonSchema, field: string, format: FormatValue): readonly string[] {
  const items = schema['items'] as JsonSchema | undefined;
  const within = items === undefined ? [] : rowsIn(items, `${field}[].`, format);
  const choices = choicesOf(schema).flatMap((choice) => rowsWithin(choice, field, format));
  return [...rowsIn(schema, `${field}.`, format), ...within, ...choices];
}

const KINDS: Readonly<Record<string, string>> = {
  string: 'text',
  integer: 'whole number',
  number: 'number',
  boolean: '`true` or `false`',
  null: '`null`',
  array: 'list',
  object: 'object',
};

function kindOf(schema: JsonSchema): string {
  const choices = choicesOf(schema);
  if (choices.length > 0) return choices.map(kindOf).join(' or ');
  const values = valuesOf(schema);
  if (values.length > 0) return values.map((value) => `\`${String(value)}\``).join(', ');
  return (KINDS[String(schema['type'])] ?? 'any JSON') + boundsOf(schema);
}

/** `0 to 100`; numbers that only have to be exact are not bounded. */
function boundsOf(schema: JsonSchema): string {
  const { minimum = 0, maximum } = schema as {
    readonly minimum?: number;
    readonly maximum?: number;
  };
  if (maximum !== undefined) return ` from ${minimum} to ${maximum}`;
  return minimum === 0 ? '' : ` from ${minimum}`;
}
