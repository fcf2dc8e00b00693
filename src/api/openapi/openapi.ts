/**
 * The description of this API (OpenAPI 3.1), made from the tables of endpoints and the schemas that validate
 * their requests and answers.
 */
import type { z } from 'zod';
import type { Role } from '../../projections/machine/projection.ts';
import { Problem, Written } from '../responses/parts.ts';
import { PROBLEM_TYPE, PROBLEMS, type ProblemCode } from '../wire/problem.ts';
import { documentationPage, PAGE_HEADERS } from './docs-page.ts';
import { content, type Endpoint, ok } from '../endpoint/endpoint.ts';
import { exampleBody, exampleOfSample } from './examples.ts';
import { type JsonSchema, JsonSchemas, withDescription } from './json-schemas.ts';
import { AREAS, areaOf, operationIdOf } from './operations.ts';
import { BatchWritten, Commands } from '../responses/log.ts';
import { WRITE_HEADERS } from '../endpoint/fields.ts';

/** Each may do what those before it may. */
const ROLES: readonly Role[] = ['reader', 'worker', 'operator', 'admin'];

/** Problems that any request can meet. */
const ALWAYS: readonly ProblemCode[] = [
  'validation-failed',
  'forbidden',
  'internal',
  'shutting-down',
];

/** Problems of requests that need a role. */
const WITH_ROLE: readonly ProblemCode[] = ['unauthenticated'];

const SECURITY_SCHEMES = {
  bearer: {
    type: 'http',
    scheme: 'bearer',
    description: 'A token of this service, where tokens are configured.',
  },
  cookie: {
    type: 'apiKey',
    in: 'cookie',
    name: 'quorate_session',
    description: 'The session of a browser, which it gets in exchange for a token.',
  },
} as const;
const SECURITY = Object.keys(SECURITY_SCHEMES).map((name) => ({ [name]: [] }));

type Place = 'path' | 'query' | 'header';

export interface Parameter {
  readonly name: string;
  readonly in: Place;
  readonly required: boolean;
  readonly description?: string;
  readonly schema: JsonSchema;
}

export interface Operation {
  readonly operationId: string;
  readonly tags: readonly string[];
  readonly summary: string;
  readonly description: string;
  readonly parameters: readonly Parameter[];
  readonly requestBody?: Content;
  readonly responses: Responses;
  readonly 'x-quorate-role'?: Role;
}

interface Content {
  readonly content: Readonly<
    Record<string, { readonly schema: JsonSchema; readonly example?: unknown }>
  >;
}

/** By status. */
type Responses = Readonly<Record<string, { readonly description: string } & Partial<Content>>>;

export interface Description {
  readonly openapi: string;
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>;
  readonly components: { readonly schemas: Readonly<Record<string, JsonSchema>> };
}

/** Describes endpoints, and keeps the named schemas that they use. */
class Describing {
  readonly schemas = new JsonSchemas();

  operation(endpoint: Endpoint): Operation {
    const { summary, role, params, query, headers, body } = endpoint;
    return {
      operationId: operationIdOf(endpoint),
      tags: [areaOf(endpoint)],
      summary,
      description: roleInWords(role),
      ...(role === null ? { security: [] } : { 'x-quorate-role': role }),
      parameters: [
        ...this.#parameters('path', params),
        ...this.#parameters('query', query),
        ...this.#parameters('header', headers),
      ],
      ...(body === undefined ? {} : { requestBody: this.#body(endpoint, body) }),
      responses: this.#responses(endpoint),
    };
  }

  #parameters(place: Place, schema: z.ZodObject | undefined): readonly Parameter[] {
    if (schema === undefined) return [];
    const { properties = {}, required = [] } = this.schemas.of(schema);
    return Object.entries(properties).map(([name, property]) => {
      const { description, ...rest } = withDescription(name, property);
      return {
        name,
        in: place,
        required: place === 'path' || required.includes(name),
        ...(description === undefined ? {} : { description }),
        schema: rest,
      };
    });
  }

  #body(endpoint: Endpoint, body: z.ZodType): Content {
    const schema = this.schemas.of(body);
    const example = exampleOf(endpoint, schema);
    return { content: { 'application/json': { schema, example } } };
  }

  #json(schema: z.ZodType): Content {
    return { content: { 'application/json': { schema: this.schemas.of(schema) } } };
  }

  /** Responses by status; codes that share a status are named together. */
  #responses(endpoint: Endpoint): Responses {
    const answer = responseOf(endpoint);
    const responses: Record<string, Responses[string]> = {
      200: { description: 'Success.', ...(answer === undefined ? {} : this.#json(answer)) },
    };
    for (const [status, codes] of byStatus(problemsOf(endpoint)))
      responses[status] = this.#problem(codes);
    return responses;
  }

  #problem(codes: readonly ProblemCode[]): Responses[string] {
    return {
      description: codes.map((code) => `\`${code}\`: ${PROBLEMS[code].title}.`).join(' '),
      content: { [PROBLEM_TYPE]: { schema: this.schemas.of(Problem) } },
    };
  }
}

/** The routes of the source systems bring a request of their own. */
function exampleOf(endpoint: Endpoint, schema: JsonSchema): unknown {
  return 'sample' in endpoint
    ? exampleOfSample(endpoint.path, endpoint.sample as Readonly<Record<string, unknown>>)
    : exampleBody(operationIdOf(endpoint), schema);
}

function problemsOf({ role, problems = [] }: Endpoint): readonly ProblemCode[] {
  return [...ALWAYS, ...(role === null ? [] : WITH_ROLE), ...problems];
}

function byStatus(codes: readonly ProblemCode[]): ReadonlyMap<number, readonly ProblemCode[]> {
  const statuses = new Map<number, ProblemCode[]>();
  for (const code of new Set(codes)) {
    const { status } = PROBLEMS[code];
    statuses.set(status, [...(statuses.get(status) ?? []), code]);
  }
  return statuses;
}

function roleInWords(role: Role | null): string {
  if (role === null) return 'Needs no token.';
  const higher = ROLES.slice(ROLES.indexOf(role) + 1);
  return higher.length === 0
    ? `Needs the role \`${role}\`.`
    : `Needs the role \`${role}\` or a higher one (${higher.join(', ')}).`;
}

/** The whole description. */
export function openApi(endpoints: readonly Endpoint[], version: string): Description {
  const describing = new Describing();
  const paths: Record<string, Record<string, Operation>> = {};
  for (const endpoint of endpoints) {
    const methods = (paths[endpoint.path] ??= {});
    methods[endpoint.method.toLowerCase()] = describing.operation(endpoint);
  }
  return {
    openapi: '3.1.0',
    info: {
      title: 'Quorate',
      version,
      summary: 'Coordination for fleets of machines on one replicated log.',
      license: { name: 'MIT', identifier: 'MIT' },
    },
    servers: [{ url: '/', description: 'The node that serves this document.' }],
    tags: AREAS.map(({ name, description }) => ({ name, description })),
    security: SECURITY,
    paths,
    components: { schemas: describing.schemas.components, securitySchemes: SECURITY_SCHEMES },
  } as Description;
}

/** The description and the page as endpoints; they describe themselves too. */
export function documentation(
  endpoints: readonly Endpoint[],
  version: string,
): readonly Endpoint[] {
  const described: Endpoint = {
    method: 'GET',
    path: '/openapi.json',
    summary: 'Describe this API in OpenAPI 3.1.',
    role: null,
    reply: () => ok(once()),
  };
  const shown: Endpoint = {
    method: 'GET',
    path: '/docs',
    summary: 'Show the documentation of this API.',
    role: null,
    reply: () => content(documentationPage(once(), version), PAGE_HEADERS),
  };
  const all = [...endpoints, described, shown];
  let description: Description | undefined;
  // The endpoints stay the same while a node runs.
  const once = (): Description => (description ??= openApi(all, version));
  return [described, shown];
}

/* The schema of an endpoint's answer. */

/** Answers of endpoints whose tables do not say them. */
const ANSWERS: Readonly<Record<string, z.ZodType>> = {
  'GET /v1/commands': Commands,
  'POST /v1/commands/batch': BatchWritten,
};

/** @returns undefined where the answer is not JSON */
export function responseOf(endpoint: Endpoint): z.ZodType | undefined {
  const { method, path, response } = endpoint;
  return response ?? ANSWERS[`${method} ${path}`] ?? answerOfWrite(endpoint);
}

/** Every single command is answered with its outcome. */
function answerOfWrite({ headers }: Endpoint): z.ZodType | undefined {
  return headers === WRITE_HEADERS ? Written : undefined;
}
