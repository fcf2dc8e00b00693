/** Renders schemas as HTML for the documentation page, listing each field with its type and description. */
import { choicesOf, type JsonSchema, nameOf, valuesOf } from './json-schemas.ts';

const ENTITIES: Readonly<Record<string, string>> = {
  '&': '&amp;',
  '<': '&lt;',
  '>': '&gt;',
  '"': '&quot;',
};

export function escapeHtml(text: string): string {
  return text.replaceAll(/[&<>"]/g, (sign) => ENTITIES[sign] ?? sign);
}

/** Escapes a description for HTML, and renders text in backticks as code. */
export function proseHtml(text = ''): string {
  return escapeHtml(text).replaceAll(/`([^`]+)`/g, '<code>$1</code>');
}

/** Renders the type of a schema, with links to named schemas. */
export function typeHtml(schema: JsonSchema): string {
  const name = nameOf(schema);
  if (name !== undefined) return `<a href="#schema-${escapeHtml(name)}">${escapeHtml(name)}</a>`;
  const values = valuesOf(schema).map(
    (value) => `<code>${escapeHtml(JSON.stringify(value))}</code>`,
  );
  return values.length > 0 ? values.join(' or ') : typeOfUnnamed(schema);
}

function typeOfUnnamed(schema: JsonSchema): string {
  const choices = [...new Set(choicesOf(schema).map(typeHtml))];
  if (choices.length > 0) return choices.join(' or ');
  if (schema['type'] === 'array') return `list of ${typeHtml(schema['items'] as JsonSchema)}`;
  const types = (schema['type'] ?? 'any JSON') as string | readonly string[];
  return escapeHtml([types].flat().join(' or '));
}

/** Renders the bounds and the default value of a schema. */
function limitsOf(schema: JsonSchema): string {
  const { default: standard, minimum, maximum, maxItems } = schema as Record<string, unknown>;
  const limits = { 'at least': minimum, 'at most': maximum, 'most items': maxItems };
  const words = Object.entries(limits).map(([name, limit]) =>
    limit === undefined ? '' : `, ${name} ${limit as number}`,
  );
  const otherwise =
    standard === undefined ? '' : `, default <code>${escapeHtml(JSON.stringify(standard))}</code>`;
  return words.join('') + otherwise;
}

interface Field {
  readonly name: string;
  readonly schema: JsonSchema;
  readonly isRequired: boolean;
}

export function fieldHtml({ name, schema, isRequired }: Field): string {
  const required = isRequired ? ', <b>required</b>' : '';
  return (
    `<dt><code>${escapeHtml(name)}</code> <span class="soft">${typeHtml(schema)}${required}${limitsOf(schema)}</span></dt>` +
    `<dd>${proseHtml(schema.description)}${fieldsHtml(schema)}</dd>`
  );
}

/**
 * Renders the fields of an object, of the objects in an array, or of each alternative. Named schemas are not expanded,
 * because they have their own section.
 */
export function fieldsHtml(schema: JsonSchema): string {
  const inner = [
    ...choicesOf(schema),
    ...((schema['items'] ? [schema['items']] : []) as JsonSchema[]),
  ];
  return ownFields(schema) + inner.map((one) => fieldsHtml(one)).join('');
}

function ownFields({ properties = {}, required = [] }: JsonSchema): string {
  const fields = Object.entries(properties).map(([name, schema]) =>
    fieldHtml({ name, schema, isRequired: required.includes(name) }),
  );
  return fields.length === 0 ? '' : `<dl>${fields.join('')}</dl>`;
}
