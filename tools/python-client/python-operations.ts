/** Translates an operation of OpenAPI into a Python function that builds its request. */
import type { Operation } from '../../src/api/openapi/openapi.ts';
import {
  docstring,
  isIdentifier,
  oneLine,
  optional,
  pascalCase,
  type PythonTypes,
  type Schema,
  union,
} from './python-types.ts';

export interface Route {
  readonly method: string;
  readonly path: string;
  readonly operation: Operation;
}

interface Argument {
  /** The name in the request. */
  readonly field: string;
  readonly place: 'path' | 'query' | 'body' | 'option';
  readonly annotation: string;
  readonly isRequired: boolean;
  readonly description: string;
}

/** The client sets these parameters itself. Its own `timeout` covers all attempts. */
const HIDDEN = new Set(['timeout', 'forward']);
const TIME = /^(?:since|until|\w+_time)$/;

/** The retry kinds of operations whose headers do not imply one. `_core/request.py` explains the kinds. */
const KINDS: Readonly<Record<string, string>> = {
  postCommandsBatch: 'batch',
  reportNode: 'repeatable',
  reportProgress: 'repeatable',
  pollOutputRequests: 'repeatable',
  answerOutputRequest: 'repeatable',
  waitForWork: 'read',
};

function option(field: string, annotation: string, description: string): Argument {
  return { field, place: 'option', annotation, isRequired: false, description };
}

const TIMEOUT = option('timeout', 'float', 'Seconds for all attempts together.');
/** The options that an operation has if it takes a header. */
const HEADER_OPTIONS: Readonly<Record<string, Argument>> = {
  'idempotency-key': option('key', 'str', 'The idempotency key of a call that is to be repeated.'),
  'if-match': option(
    'if_match',
    'Union[int, Literal["absent"], None]',
    'Write only if nothing has changed since this index, or only if the subject is absent.',
  ),
};

export function functionName({ operation }: Route): string {
  return operation.operationId.replaceAll(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
}

export function functionOf(route: Route, types: PythonTypes): string {
  const all = argumentsOf(route, types);
  const positional = all.filter(({ place }) => place === 'path');
  const named = all.filter(({ place }) => place !== 'path');
  const parameters = [...positional.map(parameterOf), '*', ...named.map(parameterOf)];
  const described = all.map((one) => `    ${nameOf(one)}: ${one.description}`.trimEnd());
  const { summary, description } = route.operation;
  return [
    `def ${functionName(route)}(`,
    ...parameters.map((parameter) => `    ${parameter},`),
    `) -> Request[${responseOf(route, types)}]:`,
    docstring([oneLine(summary), '', description, '', 'Args:', ...described], '    '),
    '    return Request(',
    ...requestOf(route, all).map((part) => `        ${part},`),
    '    )',
  ].join('\n');
}

function nameOf({ field }: Argument): string {
  return isIdentifier(field) ? field : `${field.replaceAll('-', '_')}_`;
}

function parameterOf(argument: Argument): string {
  const { annotation, isRequired } = argument;
  const nullable = annotation.endsWith(', None]') ? annotation : optional(annotation);
  return `${nameOf(argument)}: ${isRequired ? annotation : `${nullable} = None`}`;
}

function requestOf(route: Route, all: readonly Argument[]): readonly string[] {
  const { method, path, operation } = route;
  const at = (place: Argument['place']) => all.filter((one) => one.place === place);
  const dict = (place: Argument['place']): string =>
    `{${at(place)
      .map((one) => `"${one.field}": ${nameOf(one)}`)
      .join(', ')}}`;
  const target = at('path').reduce(
    (text, one) => text.replace(`{${one.field}}`, `{${encoderOf(one)}(${nameOf(one)})}`),
    path,
  );
  return [
    `"${kindOf(route)}"`,
    `"${method.toUpperCase()}"`,
    `${target === path ? '' : 'f'}"${target}"`,
    `query=${dict('query')}`,
    ...(operation.requestBody === undefined ? [] : [`body=${dict('body')}`]),
    ...at('option').map(({ field }) => `${field}=${field}`),
  ];
}

/** The parameter `path` stands for several segments. */
function encoderOf({ field }: Argument): string {
  return field === 'path' ? 'segments' : 'segment';
}

function kindOf({ method, operation }: Route): string {
  if (method === 'get') return 'read';
  const isKeyed = operation.parameters.some(({ name }) => name === 'idempotency-key');
  return KINDS[operation.operationId] ?? (isKeyed ? 'command' : 'unkeyed');
}

function argumentsOf(route: Route, types: PythonTypes): readonly Argument[] {
  const { parameters, operationId } = route.operation;
  const body = bodyArguments(route, types);
  // A field that the body and the query both accept is sent in the body.
  const isOwn = (name: string) => !HIDDEN.has(name) && !body.some(({ field }) => field === name);
  const inUrl = parameters
    .filter((one) => one.in !== 'header' && isOwn(one.name))
    .map((one) => ({
      ...one,
      schema: { ...(one.schema as Schema), description: one.description ?? '' },
    }))
    .map(({ name: field, in: place, required, schema }) => ({
      field,
      place: place as 'path' | 'query',
      annotation: urlAnnotation(field, schema, pascalCase(operationId), types),
      isRequired: required,
      description: describe(schema),
    }));
  const options = parameters.flatMap(({ name }) => HEADER_OPTIONS[name] ?? []);
  return [...body, ...inUrl, TIMEOUT, ...options];
}

function urlAnnotation(field: string, schema: Schema, owner: string, types: PythonTypes): string {
  const { description = '' } = schema;
  if (String(schema.enum) === 'true,false') return 'bool';
  if (field === 'fact') return 'Union[FactPattern, Sequence[FactPattern]]';
  if (/commas between|comma-separated/.test(description)) return 'Union[str, Sequence[str]]';
  if (field === 'wait') return 'float';
  if (schema.type === 'string' && TIME.test(field)) return 'Time';
  return types.annotate(schema, { name: owner + pascalCase(field), isInput: true });
}

/** A body that has several forms takes the fields of all of them. */
function bodyArguments({ operation }: Route, types: PythonTypes): readonly Argument[] {
  const content = operation.requestBody?.content['application/json'];
  const schema = types.resolve(content?.schema ?? {});
  const forms = schema.anyOf ?? [schema];
  const fields = new Map(forms.flatMap(({ properties = {} }) => Object.entries(properties)));
  return [...fields].map(([field, property]) => ({
    field,
    place: 'body',
    annotation: types.annotate(property, {
      name: pascalCase(operation.operationId) + pascalCase(field),
      isInput: true,
    }),
    isRequired: forms.every(({ required = [] }) => required.includes(field)),
    description: describe(property),
  }));
}

function describe({ description = '', default: value = null }: Schema): string {
  const isShown = ['string', 'number'].includes(typeof value) && value !== 'false';
  return oneLine(isShown ? `${description} Default: ${JSON.stringify(value)}.` : description);
}

/** The client asks for JSON. Other media types are returned as text or as bytes. */
function responseOf({ operation }: Route, types: PythonTypes): string {
  const content = operation.responses['200']?.content ?? {};
  const json = content['application/json'];
  if (json === undefined)
    return union(Object.keys(content).map((type) => (type.startsWith('text/') ? 'str' : 'bytes')));
  const name = `${pascalCase(operation.operationId)}Response`;
  return types.annotate(json.schema, { name, isInput: false });
}
