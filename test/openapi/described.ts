/**
 * Holds answers against the schemas that describe them. A field that the schema lacks is a fault, too: it
 * would be missing from the generated clients.
 */
import createRouter from 'find-my-way';
import { expect } from 'vitest';
import { type Endpoint, PARAM_LENGTH_MAX, routePattern } from '../../src/api/endpoint/endpoint.ts';
import { responseOf } from '../../src/api/openapi/openapi.ts';
import { ENDPOINTS } from '../../src/api/server/endpoints.ts';
import { Problem } from '../../src/api/responses/parts.ts';
import { Asking, type Method, type Said } from '../api/ask.ts';

const METHODS: readonly Method[] = ['GET', 'PUT', 'POST', 'DELETE'];

const router = createRouter({ maxParamLength: PARAM_LENGTH_MAX });
for (const endpoint of ENDPOINTS)
  router.on(endpoint.method, routePattern(endpoint.path), () => undefined, endpoint);

/** @returns the endpoint that answers */
export function endpointAt(method: Method, url: string): Endpoint | undefined {
  return router.find(method, url)?.store as Endpoint | undefined;
}

/** Fails where an answer is not as described. */
export function asDescribed(method: Method, url: string, { status, headers, body }: Said): void {
  const endpoint = endpointAt(method, url);
  if (endpoint === undefined || !String(headers['content-type']).includes('json')) return;
  const schema = status === 200 ? responseOf(endpoint) : Problem;
  expect(schema, `${method} ${endpoint.path} declares no response`).toBeDefined();
  const read = schema!.safeParse(body);
  expect(read.error?.issues ?? [], `${method} ${url}: ${JSON.stringify(body)}`).toEqual([]);
  expect(read.data, `${method} ${url} answers more than it describes`).toEqual(body);
}

/** A client that checks each answer, and remembers which endpoints have answered. */
export class CheckedAsking extends Asking {
  readonly answered = new Set<Endpoint>();

  override async send(
    method: Method,
    url: string,
    body?: unknown,
    headers: Record<string, string> = {},
  ): Promise<Said> {
    const said = await super.send(method, url, body, headers);
    asDescribed(method, url, said);
    const endpoint = endpointAt(method, url);
    if (said.status === 200 && endpoint !== undefined) this.answered.add(endpoint);
    return said;
  }
}

export function isCheckable(endpoint: Endpoint): boolean {
  return METHODS.includes(endpoint.method) && responseOf(endpoint) !== undefined;
}
