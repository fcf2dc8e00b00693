/** What programs need of an OpenAPI document: paths, parameters, fields, and which of them are required. */

interface Parameter {
  readonly name: string;
  readonly in: string;
  readonly required?: boolean;
}

interface ObjectSchema {
  readonly properties?: Readonly<Record<string, unknown>>;
  readonly required?: readonly string[];
}

interface Operation {
  readonly parameters?: readonly Parameter[];
  readonly requestBody?: {
    readonly content: Readonly<Record<string, { readonly schema: ObjectSchema }>>;
  };
  readonly responses: Readonly<Record<string, unknown>>;
}

export interface OperationShape {
  readonly accepts: readonly string[];
  /** What a caller has to say: nothing may be added. */
  readonly requires: readonly string[];
  readonly statuses: readonly string[];
}

type Document = { readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>> };

export function apiShape(document: unknown): Readonly<Record<string, OperationShape>> {
  const { paths } = document as Document;
  return Object.fromEntries(
    Object.entries(paths).flatMap(([path, methods]) =>
      Object.entries(methods).map(([method, operation]) => [
        `${method.toUpperCase()} ${path}`,
        shapeOf(operation),
      ]),
    ),
  );
}

function shapeOf({ parameters = [], requestBody, responses }: Operation): OperationShape {
  const { properties = {}, required = [] } = requestBody?.content['application/json']?.schema ?? {};
  const inParameters = parameters.map((one) => `${one.in} ${one.name}`);
  const mustBeSaid = parameters.filter((one) => one.required === true);
  return {
    accepts: [...inParameters, ...Object.keys(properties).map((name) => `body ${name}`)],
    requires: [
      ...mustBeSaid.map((one) => `${one.in} ${one.name}`),
      ...required.map((name) => `body ${name}`),
    ],
    // Releases described the success of a websocket as 200, although it has always been 101.
    statuses: Object.keys(responses).map((status) => (status === '101' ? '200' : status)),
  };
}

/** @returns what a program of the recorded API can no longer do, a line each */
export function brokenApi(
  recorded: Readonly<Record<string, OperationShape>>,
  now: Readonly<Record<string, OperationShape>>,
): readonly string[] {
  return Object.entries(recorded).flatMap(([name, was]) => {
    const is = now[name];
    if (is === undefined) return [`${name} is gone`];
    return [
      ...without(was.accepts, is.accepts).map((field) => `${name} no longer takes ${field}`),
      ...without(is.requires, was.requires).map((field) => `${name} now requires ${field}`),
      ...without(was.statuses, is.statuses).map((status) => `${name} no longer says ${status}`),
    ];
  });
}

function without(all: readonly string[], known: readonly string[]): readonly string[] {
  return all.filter((one) => !known.includes(one));
}

/** Names of metrics, with their labels: what dashboards ask for. */
export function metricNames(exposition: string): readonly string[] {
  const lines = exposition.split('\n').filter((line) => line !== '' && !line.startsWith('#'));
  const names = lines.map((line) => {
    const [, name, labels = ''] = /^(\w+)(?:\{(.*)\})? /.exec(line) ?? [];
    const keys = [...labels.matchAll(/(\w+)="/g)].map(([, key]) => key);
    return `${name}{${keys.join(',')}}`;
  });
  return [...new Set(names)].toSorted();
}
