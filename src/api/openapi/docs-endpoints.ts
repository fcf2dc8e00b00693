/** Serves the OpenAPI document and the documentation page. */
import { content, type Endpoint, ok } from '../endpoint/endpoint.ts';
import { PAGE_HEADERS, renderDocsPage } from './docs-page.ts';
import { buildOpenApi, type OpenApiDocument } from './openapi.ts';

/** Returns the endpoints `/openapi.json` and `/docs`. Both are included in the document that they serve. */
export function createDocsEndpoints(
  endpoints: readonly Endpoint[],
  version: string,
): readonly Endpoint[] {
  const described: Endpoint = {
    method: 'GET',
    path: '/openapi.json',
    summary: 'Describe this API in OpenAPI 3.1.',
    role: null,
    produces: ['application/json'],
    reply: () => ok(once()),
  };
  const shown: Endpoint = {
    method: 'GET',
    path: '/docs',
    summary: 'Show the documentation of this API.',
    role: null,
    produces: ['text/html'],
    reply: () => content(renderDocsPage(once(), version), PAGE_HEADERS),
  };
  const all = [...endpoints, described, shown];
  let description: OpenApiDocument | undefined;
  // Cached, because the endpoints do not change while a node runs.
  const once = (): OpenApiDocument => (description ??= buildOpenApi(all, version));
  return [described, shown];
}
