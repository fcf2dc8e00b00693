/**
 * Renders the documentation page: each operation with its fields, an example and, for reads, a form that sends the
 * request. The page is generated from the OpenAPI document and loads nothing from other sites.
 */
import { createHash } from 'node:crypto';
import { ALL_FACTS } from '../../projections/registry.ts';
import { PROBLEMS } from '../wire/problem.ts';
import { SCRIPT } from './docs-script.ts';
import { STYLE } from './docs-style.ts';
import { componentOfFact } from './fact-schemas.ts';
import { choicesOf, type JsonSchema, nameOf } from './json-schemas.ts';
import type { OpenApiDocument, Operation, Parameter } from './openapi.ts';
import { AREAS } from './operations.ts';
import { escapeHtml, fieldHtml, fieldsHtml, proseHtml, typeHtml } from './schema-html.ts';

function hashOf(text: string): string {
  return `'sha256-${createHash('sha256').update(text).digest('base64')}'`;
}

export const PAGE_HEADERS = {
  'content-type': 'text/html; charset=utf-8',
  'content-security-policy':
    `default-src 'none'; script-src ${hashOf(SCRIPT)}; style-src ${hashOf(STYLE)}; connect-src 'self'; ` +
    "img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  'x-content-type-options': 'nosniff',
  'referrer-policy': 'no-referrer',
};

/** An operation with its method and path, and the named schemas of the document. */
interface RoutedOperation {
  readonly method: string;
  readonly path: string;
  readonly operation: Operation;
  readonly schemas: Readonly<Record<string, JsonSchema>>;
}

/**
 * Reports whether the operation gets a "Try it" form. Only reads do, because they change nothing. The stream is
 * excluded because a form cannot open a websocket.
 */
function canBeTried({ method, path, operation }: RoutedOperation): boolean {
  const { 'x-quorate-role': role = 'reader' } = operation;
  return method === 'get' && role === 'reader' && path !== '/v1/stream';
}

function inputHtml({ name, in: place, schema, description }: Parameter): string {
  const attributes = `name="${escapeHtml(name)}" title="${escapeHtml(String(description))}"`;
  const values = schema['enum'] as readonly unknown[] | undefined;
  const input =
    values === undefined
      ? `<input ${attributes}${place === 'path' ? ' required' : ''}>`
      : `<select ${attributes}><option value=""></option>${values.map(optionHtml).join('')}</select>`;
  return `<label>${escapeHtml(name)}${input}</label>`;
}

function optionHtml(value: unknown): string {
  return `<option>${escapeHtml(String(value))}</option>`;
}

function tryHtml(placed: RoutedOperation): string {
  if (!canBeTried(placed)) return '';
  const inputs = placed.operation.parameters.filter(({ in: place }) => place !== 'header');
  return (
    `<h3>Try it</h3><form data-path="${escapeHtml(placed.path)}">${inputs.map(inputHtml).join('')}` +
    '<button>Send</button></form><pre hidden role="status" tabindex="0"></pre>'
  );
}

function parametersHtml({ parameters }: Operation): string {
  if (parameters.length === 0) return '';
  const fields = parameters.map(({ name, required, schema, description = '', in: place }) =>
    fieldHtml({
      name,
      isRequired: required,
      schema: { ...schema, description: `${description} (${place})` },
    }),
  );
  return `<h3>Parameters</h3><dl>${fields.join('')}</dl>`;
}

/**
 * Renders the type and fields of a schema. A named schema is expanded inline, so that the user need not follow a link.
 */
function schemaHtml(schema: JsonSchema, schemas: RoutedOperation['schemas']): string {
  const name = nameOf(schema);
  return `<p class="soft">${typeHtml(schema)}</p>${fieldsHtml(name === undefined ? schema : (schemas[name] ?? {}))}`;
}

function bodyHtml({ operation: { requestBody }, schemas, path, method }: RoutedOperation): string {
  const json = requestBody?.content['application/json'];
  if (json === undefined) return '';
  const example = JSON.stringify(json.example, null, 2);
  const command = `curl -X ${method.toUpperCase()} http://127.0.0.1:8770${path} \\\n  -H 'content-type: application/json' -d '${example}'`;
  return (
    `<h3>Example</h3><pre tabindex="0">${escapeHtml(command)}</pre>` +
    `<h3>Body</h3>${schemaHtml(json.schema, schemas)}`
  );
}

function responseHtml({ operation: { responses }, schemas }: RoutedOperation): string {
  const json = responses['200']?.content?.['application/json'];
  return json === undefined ? '' : `<h3>Answer</h3>${schemaHtml(json.schema, schemas)}`;
}

function codeHtml(code: string, meaning: string): string {
  return `<dt>${code}</dt><dd>${proseHtml(meaning)}</dd>`;
}

/** Lists the members of a union of frames by their `kind`, with links to their fields. */
function kindsHtml(union: JsonSchema, schemas: RoutedOperation['schemas']): string {
  const resolve = (schema: JsonSchema): JsonSchema => schemas[nameOf(schema) as string] ?? {};
  const kinds = choicesOf(resolve(union)).map((member) => {
    const { properties = {}, description } = resolve(member);
    return `<dt>${typeHtml(properties['kind'] ?? {})} ${typeHtml(member)}</dt><dd>${proseHtml(description)}</dd>`;
  });
  return `<p>${typeHtml(union)}: ${proseHtml(resolve(union).description)}</p><dl>${kinds.join('')}</dl>`;
}

function websocketHtml({ operation, schemas }: RoutedOperation): string {
  const websocket = operation['x-quorate-websocket'];
  if (websocket === undefined) return '';
  const codes = Object.entries(websocket.close_codes).map((entry) => codeHtml(...entry));
  return (
    `<h3>Frames of the node</h3>${kindsHtml(websocket.node, schemas)}` +
    `<h3>Messages of the client</h3>${kindsHtml(websocket.client, schemas)}` +
    `<h3>Close codes</h3><dl>${codes.join('')}</dl>`
  );
}

function refusalsHtml({ responses }: Operation): string {
  const lines = Object.entries(responses)
    .filter(([status]) => Number(status) >= 400)
    .map(([status, { description }]) => codeHtml(status, description));
  return `<h3>Refusals</h3><dl>${lines.join('')}</dl>`;
}

function operationHtml(placed: RoutedOperation): string {
  const { method, path, operation } = placed;
  const { operationId, summary, description } = operation;
  return (
    `<details class="operation" id="${escapeHtml(operationId)}"><summary><span class="method ${method}">${method.toUpperCase()}</span>` +
    `<code class="path">${escapeHtml(path)}</code><span class="soft">${proseHtml(summary)}</span></summary><div>` +
    `<p>${proseHtml(description)}</p>${tryHtml(placed)}${bodyHtml(placed)}${parametersHtml(operation)}` +
    `${responseHtml(placed)}${websocketHtml(placed)}${refusalsHtml(operation)}</div></details>`
  );
}

function listOperations({
  paths,
  components: { schemas },
}: OpenApiDocument): readonly RoutedOperation[] {
  return Object.entries(paths).flatMap(([path, methods]) =>
    Object.entries(methods).map(([method, operation]) => ({ method, path, operation, schemas })),
  );
}

function areasHtml(all: readonly RoutedOperation[]): string {
  return AREAS.map(({ name, description }) => {
    const own = all.filter(({ operation }) => operation.tags.includes(name));
    return `<section class="area"><h2 id="${name}">${name}</h2><p>${proseHtml(description)}</p>${own.map(operationHtml).join('\n')}</section>`;
  }).join('\n');
}

/** Renders a named schema. A union of named schemas links to its members. */
function componentHtml(name: string, schema: JsonSchema, title = name): string {
  const isUnion = choicesOf(schema).some((member) => nameOf(member) !== undefined);
  return (
    `<details class="schema" id="schema-${name}"><summary><code>${title}</code> <span class="soft">${proseHtml(schema.description)}</span></summary>` +
    `<div>${isUnion ? `<p>${typeHtml(schema)}</p>` : ''}${fieldsHtml(schema)}</div></details>`
  );
}

/** Renders the facts under their own names, and then all other named schemas. */
function schemasHtml(schemas: RoutedOperation['schemas']): string {
  const types = new Map([...ALL_FACTS.keys()].map((type) => [componentOfFact(type), type]));
  const sorted = Object.entries(schemas).sort(([one], [other]) => (one < other ? -1 : 1));
  const listed = (areFacts: boolean): string =>
    sorted
      .filter(([name]) => types.has(name) === areFacts)
      .map(([name, schema]) => componentHtml(name, schema, types.get(name)))
      .join('\n');
  return `<section class="area"><h2 id="Facts">Facts</h2><p>The changes that entries make, as in <code>facts</code> and <code>fact=</code>.</p>${listed(true)}</section>
<section><h2 id="Schemas">Schemas</h2>${listed(false)}</section>`;
}

function problemRow([code, { status, title }]: [
  string,
  { status: number; title: string },
]): string {
  return `<tr><td><code>${code}</code></td><td>${status}</td><td>${escapeHtml(title)}</td></tr>`;
}

export function renderDocsPage(description: OpenApiDocument, version: string): string {
  const links = [...AREAS.map(({ name }) => name), 'Facts', 'Schemas', 'Problems'].map(
    (name) => `<li><a href="#${name}">${name}</a></li>`,
  );
  return `<!doctype html>
<html lang="en"><head><meta charset="utf-8"><title>Quorate ${escapeHtml(version)}: API</title>
<meta name="viewport" content="width=device-width, initial-scale=1"><link rel="icon" href="data:,">
<style>${STYLE}</style></head><body>
<header><h1>Quorate ${escapeHtml(version)}: API</h1>
<p>The same as <a href="openapi.json">OpenAPI 3.1</a>, for generators. Back to the <a href="./">dashboard</a>.</p>
<nav aria-label="Areas"><ul>${links.join('')}</ul></nav>
<div class="tools"><label>Find an operation or a fact<input id="find" type="search" placeholder="claim work"></label>
<label>Token, if this node asks for one<input id="token" type="password" autocomplete="off"></label></div></header>
<main>${areasHtml(listOperations(description))}
${schemasHtml(description.components.schemas)}
<section><h2 id="Problems">Problems</h2><p>Each refusal has one of these codes.</p>
<table><thead><tr><th>code</th><th>status</th><th>meaning</th></tr></thead><tbody>${Object.entries(PROBLEMS).map(problemRow).join('\n')}</tbody></table></section></main>
<script>${SCRIPT}</script></body></html>`;
}
