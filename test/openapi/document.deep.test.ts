import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import openapiTS, { astToString, type OpenAPI3 } from 'openapi-typescript';
import ts from 'typescript';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ENDPOINTS } from '../../src/api/server/endpoints.ts';
import { MAIN_PROJECTIONS } from '../../src/projections/registry.ts';
import { Asking } from '../api/ask.ts';
import { type RunningNode, startNode } from '../support/api/running-node.ts';

type Json = Readonly<Record<string, unknown>>;

let node: RunningNode;
let document: Json;
beforeAll(async () => {
  node = await startNode();
  document = (await new Asking(node.server).get('/openapi.json')).body;
});
afterAll(() => node.stop());

/** Every object in the document, with the path that leads to it. */
function* objectsIn(value: unknown, path: readonly string[] = []): Generator<[Json, string[]]> {
  if (typeof value !== 'object' || value === null) return;
  yield [value as Json, [...path]];
  for (const [name, member] of Object.entries(value)) yield* objectsIn(member, [...path, name]);
}

function at(reference: string): unknown {
  return reference
    .replace('#/', '')
    .split('/')
    .reduce<unknown>((value, name) => (value as Json | undefined)?.[name], document);
}

test('each reference resolves', () => {
  const references = [...objectsIn(document)].flatMap(([{ $ref }]) => ($ref as string) ?? []);
  expect(references.length).toBeGreaterThan(100);
  for (const reference of new Set(references)) expect(at(reference), reference).toBeDefined();
});

test('each operation has an id of its own, and each field and parameter a description', () => {
  const ids = [...objectsIn(document['paths'])].flatMap(([{ operationId }]) => operationId ?? []);
  expect(new Set(ids).size).toBe(ids.length);
  const undescribed = [...objectsIn(document)]
    .filter(([object, path]) => isField(path) || 'in' in object)
    .filter(([{ description, $ref }]) => description === undefined && $ref === undefined)
    .map(([, path]) => path.join('/'));
  expect(undescribed).toEqual([]);
});

test('summaries of operations and commands are in the imperative', () => {
  const operations = [...objectsIn(document['paths'])].flatMap(([{ summary }]) => summary ?? []);
  const commands = MAIN_PROJECTIONS.flatMap((projection) => Object.values(projection.commands));
  const summaries = [...operations, ...commands.map(({ summary }) => summary)];
  expect(summaries.length).toBeGreaterThan(100);
  // "Adds an item", "The item is done": say "Add an item", "Complete an item".
  expect(summaries).toEqual(
    summaries.map(() => expect.not.stringMatching(/^([A-Z][a-z]*[^s]s|The|An?) /)),
  );
});

test('each example of a body is one that the endpoint takes', () => {
  const paths = document['paths'] as Readonly<Record<string, Readonly<Record<string, Json>>>>;
  const withBody = ENDPOINTS.filter(({ body }) => body !== undefined);
  expect(withBody.length).toBeGreaterThan(20);
  for (const { method, path, body } of withBody) {
    const { requestBody } = paths[path]![method.toLowerCase()]!;
    const { example } = (requestBody as { content: Record<string, Json> }).content[
      'application/json'
    ]!;
    const read = body!.safeParse(example);
    expect(read.error?.issues ?? [], `${method} ${path} ${JSON.stringify(example)}`).toEqual([]);
  }
});

/** Whether a path leads to a field of a schema: `…/properties/<name>`. */
function isField(path: readonly string[]): boolean {
  return path.at(-2) === 'properties' && path.at(-3) !== 'properties';
}

const PROGRAM = `
import type { components, operations, paths } from './api.js';

type WorkItem = components['schemas']['WorkItem'];
type AddWork = NonNullable<operations['addWork']['requestBody']>['content']['application/json'];
type Claimed = operations['claimWork']['responses'][200]['content']['application/json'];
type Lock = paths['/v1/locks/{name}']['get']['responses'][200]['content']['application/json'];
type Problem = components['schemas']['Problem'];

const asked: AddWork = { work_type: 'training', priority: 90, requires: { min_gpus: 2 } };
// @ts-expect-error priority is a number
const wrong: AddWork = { priority: 'high' };

function tokens({ claimed }: Claimed): number[] {
  return claimed.map((item: WorkItem) => item.token ?? 0);
}
function ownerOf(lock: Lock): string {
  return lock.state === 'held' ? lock.owner : lock.last_owner;
}
function isStale({ code }: Problem): boolean {
  return code === 'stale-token';
}
export { asked, isStale, ownerOf, tokens, wrong };
`;

test('types generated from the document compile, and so does a program that uses them', async () => {
  const types = astToString(await openapiTS(document as unknown as OpenAPI3));
  const directory = await mkdtemp(join(tmpdir(), 'quorate-openapi-'));
  try {
    await writeFile(join(directory, 'api.d.ts'), types);
    await writeFile(join(directory, 'program.ts'), PROGRAM);
    const program = ts.createProgram([join(directory, 'program.ts')], {
      strict: true,
      noEmit: true,
      types: [],
      lib: ['lib.es2022.d.ts'],
      skipDefaultLibCheck: true,
      target: ts.ScriptTarget.ES2022,
      module: ts.ModuleKind.Node16,
      moduleResolution: ts.ModuleResolutionKind.Node16,
    });
    const faults = ts.getPreEmitDiagnostics(program);
    expect(
      faults.map(({ messageText }) => ts.flattenDiagnosticMessageText(messageText, '\n')),
    ).toEqual([]);
  } finally {
    await rm(directory, { recursive: true });
  }
});
