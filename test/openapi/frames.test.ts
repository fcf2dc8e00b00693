/** The frames of real streams fit the OpenAPI document, and the document has no other kinds of frames. */
import { once } from 'node:events';
import { expect, test } from 'vitest';
import { WebSocket } from 'ws';
import { z } from 'zod';
import type { JsonSchema } from '../../src/api/openapi/json-schemas.ts';
import type { OpenApiDocument } from '../../src/api/openapi/openapi.ts';
import { connect } from '../../src/client/client.ts';
import { RULES_VERSION, rulesInForce } from '../../src/projections/state-machine/rules.ts';
import { type Member, started } from '../api/running-cluster.ts';
import { until } from '../support/condition.ts';

type Frame = Readonly<Record<string, unknown>> & { readonly kind: string };

/** Records the frames and close codes of all streams of a node. */
class Recorder {
  readonly sent: Frame[] = [];
  readonly received: Frame[] = [];
  readonly closeCodes = new Set<number>();
  readonly #url: string;

  constructor({ node }: Member) {
    this.#url = `${node.url.replace('http', 'ws')}/v1/stream`;
  }

  async open(query: string, ...messages: readonly Frame[]): Promise<WebSocket> {
    const socket = new WebSocket(`${this.#url}?${query}`);
    socket.on('message', (data: Buffer) => this.received.push(JSON.parse(String(data))));
    socket.on('close', (code: number) => this.closeCodes.add(code));
    await once(socket, 'open');
    for (const message of messages) socket.send(JSON.stringify(message));
    this.sent.push(...messages);
    return socket;
  }

  async waitFor(...kinds: readonly string[]): Promise<void> {
    for (const kind of kinds) await until(kind, () => kindsOf(this.received).includes(kind));
  }
}

function kindsOf(frames: readonly Frame[]): readonly string[] {
  return [...new Set(frames.map(({ kind }) => kind))].sort();
}

const LOCK = { name: 'door', owner: 'ann' };

async function sendMessages(recorder: Recorder): Promise<void> {
  await recorder.open(
    'after=0',
    { kind: 'propose', ref: 1, type: 'acquire_lock', data: LOCK, key: 'k' },
    { kind: 'propose', ref: 2, type: 'acquire_lock', data: { ...LOCK, owner: 'bob' } },
    { kind: 'get', ref: 3, path: '/v1/locks?consistency=local' },
    { kind: 'call', ref: 'four', method: 'POST', path: '/v1/work', body: '{}' },
    { kind: 'abandon', ref: 'four' },
  );
  const claim = { type: 'claim_work', data: { node_id: 'n' } };
  await recorder.open('after=none&answers=brief', { kind: 'propose', ref: 1, ...claim });
  await recorder.waitFor('proposed', 'refused', 'got', 'answered', 'caught_up');
}

async function endJobGroup(recorder: Recorder, member: Member): Promise<void> {
  await recorder.open('group=job/*&after=position', { kind: 'resume', position: { newest: 0 } });
  await recorder.waitFor('groups_caught_up');
  const client = connect(member.node.url);
  await client.groups.create({ id: 'job/1', kind: 'job' });
  await client.propose('acquire_lock', LOCK, { group: 'job/1' });
  await recorder.open('group=job/1');
  await client.groups.seal('job/1');
  await recorder.waitFor('group_entries', 'groups_progress', 'group_ended', 'error');
}

/** Uses a gate group, of which a node keeps far less in memory than of `main`. */
async function fallBehind(recorder: Recorder, member: Member): Promise<void> {
  const client = connect(member.node.url);
  const group = 'gate/1';
  await client.groups.create({ id: group, kind: 'gate' });
  await client.propose('set_job', { job_id: 'j' }, { group });
  const slow = await recorder.open(`group=${group}`);
  slow.pause();
  const submission = { text: 'x'.repeat(60_000) };
  const submit = () => client.propose('set_job_submission', { job_id: 'j', submission }, { group });
  for (let round = 0; round < 8; round++) await Promise.all(Array.from({ length: 25 }, submit));
  slow.resume();
  await recorder.waitFor('fell_behind');
}

async function loseCursors(recorder: Recorder, { node }: Member): Promise<void> {
  await node.log.trim(node.main.id, node.main.machine.position.index - 1);
  await recorder.open('after=1');
  await recorder.open('after=1&history=another');
  await recorder.open('watch=/v1/locks&after=1&history=another');
  await recorder.waitFor('compacted', 'diverged', 'changes');
}

/** Returns a validator of a component that also refuses the fields that the document lacks. */
function validatorOf({ components }: OpenApiDocument, reference: JsonSchema): z.ZodType {
  const text = JSON.stringify({ ...reference, $defs: components.schemas });
  return z.fromJSONSchema(
    JSON.parse(text.replaceAll('#/components/schemas/', '#/$defs/'), (_key, value) =>
      value?.type === 'object' ? { additionalProperties: false, ...value } : value,
    ),
  );
}

function expectDescribed(document: OpenApiDocument, union: JsonSchema, frames: readonly Frame[]) {
  const validator = validatorOf(document, union);
  for (const frame of frames)
    expect(validator.safeParse(frame).error?.issues, frame.kind).toBeUndefined();
  expect(validator.safeParse({ kind: frames[0]!.kind }).success).toBe(false);
  const { discriminator } = document.components.schemas[String(union['$ref']).split('/').at(-1)!]!;
  expect(Object.keys((discriminator as { mapping: object }).mapping).sort()).toEqual(
    kindsOf(frames),
  );
}

test('OpenAPI and /docs describe each frame of both directions', async () => {
  // A new group has no leader until its first election timeout.
  const member = await started('n1', { RAFT_ELECTION: '500ms' });
  const { tables } = member.node.main.machine;
  await until('the newest rules are in force', () => rulesInForce(tables) === RULES_VERSION);
  const document = (await member.ask('/openapi.json')).body as unknown as OpenApiDocument;
  const page = await (await fetch(`${member.node.url}/docs`)).text();
  const recorder = new Recorder(member);
  for (const step of [sendMessages, fallBehind, endJobGroup, loseCursors])
    await step(recorder, member);
  await member.node.stop();
  await recorder.waitFor('goaway');

  const { node, client, close_codes } =
    document.paths['/v1/stream']!['get']!['x-quorate-websocket']!;
  expectDescribed(document, node, recorder.received);
  expectDescribed(document, client, recorder.sent);
  expect(recorder.closeCodes.size).toBeGreaterThanOrEqual(3);
  for (const code of recorder.closeCodes) expect(page).toContain(`<dt>${code}</dt>`);
  expect(close_codes).toHaveProperty('4410');
  for (const kind of kindsOf([...recorder.sent, ...recorder.received]))
    expect(page).toContain(`<dt><code>&quot;${kind}&quot;</code> <a href="#schema-`);
});
