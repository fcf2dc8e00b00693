/** Checks the descriptions of fields whose names have another meaning elsewhere in the API. */
import { expect, test } from 'vitest';
import { choicesOf, type JsonSchema } from '../../src/api/openapi/json-schemas.ts';
import { buildOpenApi } from '../../src/api/openapi/openapi.ts';
import { ENDPOINTS } from '../../src/api/server/endpoints.ts';

const { paths, components } = buildOpenApi(ENDPOINTS, '0');

/** Follows a reference, and selects the first alternative of a nullable schema. */
function resolve(schema: JsonSchema): JsonSchema {
  const name = String(schema['$ref']).replace('#/components/schemas/', '');
  return { ...components.schemas[name], ...choicesOf(schema)[0], ...schema };
}

function descriptionOf(root: JsonSchema, field: string): string | undefined {
  return field
    .split('.')
    .reduce((schema, name) => resolve(schema.properties![name]!), resolve(root)).description;
}

test('the load of a heartbeat is described in percent', () => {
  const { content } = paths['/v1/nodes/{node_id}/heartbeat']!['post']!.requestBody!;
  expect(descriptionOf(content['application/json']!.schema, 'load')).toContain('in percent');
});

test.each([
  ['/api/jobs/{job_id}', 'job', 'A job,'],
  ['/status', 'etcd.last_error.at', 'When the call failed'],
  ['/status', 'divergences.last.at', 'When the difference was found'],
  ['/status', 'group.engine', '`etcd`'],
  ['/readyz', 'index', 'The newest entry'],
  ['/v1/log/stats', 'term', 'newest applied entry'],
  ['/work/history', 'limit', 'was applied'],
  ['/work/status', 'by_status.pending', 'for a time or for other items'],
  ['/v1/webhooks/{id}', 'changed_index', 'deliveries do not'],
])('the response of %s describes its own %s', (path, field, words) => {
  const { content } = paths[path]!['get']!.responses['200']!;
  expect(descriptionOf(content!['application/json']!.schema, field)).toContain(words);
});
