import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { OpenApiDocument } from '../../../src/api/openapi/openapi.ts';
import {
  COMMAND,
  filesOf,
  generateFiles,
  PACKAGE,
} from '../../../tools/python-client/generated-files.ts';

test('the generated files of the Python client follow the OpenAPI document', () => {
  const outdated = Object.entries(generateFiles())
    .filter(([name, text]) => readFileSync(join(PACKAGE, name), 'utf8') !== text)
    .map(([name]) => name);
  expect(outdated, `run \`${COMMAND}\``).toEqual([]);
});

const NOTE = {
  type: 'object',
  description: 'Ends with a "quote"',
  properties: {
    from: { type: 'integer' },
    text: { anyOf: [{ type: 'string' }, { type: 'null' }] },
    replies: { type: 'array', items: { $ref: '#/components/schemas/Note' } },
  },
  required: ['from', 'text'],
};

const PUT_NOTE = {
  operationId: 'putNote',
  summary: 'Put a note.',
  description: 'Needs no token.',
  parameters: [
    { name: 'id', in: 'path', required: true, schema: { type: 'string' } },
    { name: 'from', in: 'query', required: false, schema: { type: 'integer' } },
    { name: 'idempotency-key', in: 'header', required: false, schema: { type: 'string' } },
  ],
  responses: {
    200: { content: { 'application/json': { schema: { $ref: '#/components/schemas/Note' } } } },
  },
};

test('a new operation becomes a typed command, also with keywords of Python as names', () => {
  const document = {
    paths: { '/v1/notes/{id}': { put: PUT_NOTE } },
    components: { schemas: { Note: NOTE } },
  };
  const files = filesOf(document as unknown as OpenApiDocument, '1.0.0');
  for (const part of [
    'def put_note(\n    id: str,\n    *,\n    from_: Optional[int] = None,',
    ') -> Request[Note]:',
    '"command",\n        "PUT",\n        f"/v1/notes/{segment(id)}",\n        query={"from": from_},',
    'put_note = operation(put_note)',
  ])
    expect(files['_operations.py']).toContain(part);
  for (const part of [
    '_NoteKeys0 = TypedDict("_NoteKeys0", {"from": int})',
    'class _NoteRequired(TypedDict):\n    text: Optional[str]',
    'class Note(_NoteKeys0, _NoteRequired, total=False):\n    """Ends with a "quote\\""""',
    '    replies: list["Note"]',
  ])
    expect(files['types.py']).toContain(part);
});
