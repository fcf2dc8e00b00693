/** Holds what the OpenAPI document says about bodies and media types against what a node does. */
import { expect, test } from 'vitest';
import type { OpenApiDocument } from '../../src/api/openapi/openapi.ts';
import { serveUpgradedNode } from '../client/served.ts';

async function served() {
  const { url } = await serveUpgradedNode();
  const { paths } = (await (await fetch(`${url}/openapi.json`)).json()) as OpenApiDocument;
  const operations = Object.entries(paths).flatMap(([path, methods]) =>
    Object.entries(methods).map(([method, operation]) => ({
      ...operation,
      path,
      method: method.toUpperCase(),
      url: url + path.replace('{group}', 'main').replaceAll(/\{\w+\}/g, '1'),
    })),
  );
  return operations;
}

test('a body is required exactly where a request without one is invalid', async () => {
  const writes = (await served()).filter(
    ({ path, requestBody }) => requestBody !== undefined && path.startsWith('/v1'),
  );
  expect(writes.length).toBeGreaterThan(30);
  for (const { method, url, path, requestBody } of writes) {
    const { status } = await fetch(url, { method });
    expect.soft(requestBody?.required, `${method} ${path}: ${status}`).toBe(status === 400);
  }
});

test('every operation names the media types that it answers with', async () => {
  const operations = await served();
  const untyped = operations.filter(({ responses }) => responses['200']?.content === undefined);
  expect(untyped.map(({ path }) => path)).toEqual(['/v1/stream']);
  for (const { url, path, responses } of operations.filter(({ method }) => method === 'GET'))
    for (const accept of ['*/*', 'application/octet-stream']) {
      const { status, headers } = await fetch(url, { headers: { accept } });
      const named = Object.keys(responses[status]?.content ?? {});
      expect
        .soft(named, `${path}: ${status}`)
        .toContain(headers.get('content-type')?.split(';')[0]);
    }
});
