/** A node in this process, and real receivers that misbehave. */
import { once } from 'node:events';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { pino } from 'pino';
import { expect, onTestFinished, test } from 'vitest';
import { WebSocket } from 'ws';
import { connect } from '../../src/client/client.ts';
import type { WebhookConfig } from '../../src/config/webhooks.ts';
import { WebhookService } from '../../src/node/services/webhooks.ts';
import { Asking } from '../api/ask.ts';
import { startNode, until } from '../support/api/running-node.ts';
import { quorate } from '../cli/command.ts';
import {
  answering,
  expectNoSecretIn,
  KEY,
  OTHER_SECRET,
  PATH,
  Receiver,
  SECRET,
  silent,
  verified,
} from './receiver.ts';

const NEVER = 3_600_000;

async function served(changes: Partial<WebhookConfig> = {}) {
  const node = await startNode();
  const lines: string[] = [];
  const webhooks = {
    key: KEY,
    formerKey: undefined,
    allow: ['127.0.0.1'],
    timeout: NEVER,
    retry: 10,
    ...changes,
  };
  const logger = pino({}, { write: (line) => void lines.push(line) });
  const side = new WebhookService({
    config: { nodeId: 'n1', webhooks },
    main: node.group,
    groups: { awake: () => [] },
    logger,
  });
  side.start();
  onTestFinished(() => side.stop().then(() => node.stop()));
  const url = await node.server.listen({ host: '127.0.0.1', port: 0 });
  const ask = new Asking(node.server);
  await ask.post('/v1/upgrade');
  const client = connect(url, { timeoutMs: 120_000 });
  return {
    node,
    url,
    ask,
    client,
    lines,
    cli: (line: string) => quorate(line.split(' '), { QUORATE_URL: url }),
    /** Puts a webhook and queues events for it. */
    hook: async (id: string, receiver: Receiver, events: number) => {
      await client.webhooks.put(id, { url: receiver.url, secret: SECRET });
      for (let count = 0; count < events; count++) await client.webhooks.test(id);
    },
    fails: (id: string, words: string) =>
      until(words, async () => (await client.webhooks.get(id))?.error?.includes(words)),
    drains: (id: string) =>
      until(`nothing waits for ${id}`, async () => (await client.webhooks.get(id))?.backlog === 0),
  };
}

test('the backlog is listed in the order of delivery, without what was skipped', async () => {
  const { client, hook } = await served();
  const receiver = await Receiver.up();
  receiver.behaviour = silent;
  await hook('h', receiver, 4);
  await client.webhooks.skip('h', 1);
  const waiting = [];
  for await (const event of client.webhooks.events('h', { limit: 2 })) waiting.push(event);
  expect(waiting).toMatchObject([2, 3, 4].map((sequence) => ({ sequence, type: 'test' })));
});

test('Slack gets at most one message a second, also from two webhooks with one URL', async () => {
  const { client, drains } = await served();
  const receiver = await Receiver.up();
  const times: number[] = [];
  receiver.behaviour = (response) => response.end(String(times.push(performance.now())));
  for (const id of ['a', 'b'])
    await client.webhooks.put(id, { url: receiver.url, format: 'slack' });
  for (const id of ['a', 'a', 'b']) await client.webhooks.test(id);
  await Promise.all([drains('a'), drains('b')]);
  const gaps = times.slice(1).map((time, before) => time - times[before]!);
  expect(gaps.map((gap) => gap >= 1_000)).toEqual([true, true]);
});

test('a receiver that is down, answers 500, redirects and hangs up gets every event in order', async () => {
  const { client, hook, fails, drains, lines, ask } = await served({ retry: NEVER });
  const [receiver, elsewhere] = [await Receiver.down(), await Receiver.up()];
  await hook('h', receiver, 1);
  await fails('h', 'ECONNREFUSED');
  await receiver.listen();
  const troubles = {
    'answered 500': answering(500),
    'redirects are not followed': answering(307, { location: elsewhere.url }),
    ECONNRESET: (response) => void response.destroy(),
  } satisfies Record<string, Receiver['behaviour']>;
  for (const [words, behaviour] of Object.entries(troubles)) {
    receiver.behaviour = behaviour;
    await client.webhooks.test('h');
    await fails('h', words);
  }
  expect((await ask.get('/metrics')).text).toContain('quorate_webhook_backlog{webhook="h"} 4');
  receiver.behaviour = answering(200);
  expect((await ask.post('/webhook/test')).body).toMatchObject({ success: true });
  await drains('h');
  expect(receiver.requests.map((request) => verified(request).sequence)).toEqual([
    1, 1, 1, 1, 2, 3, 4, 5,
  ]);
  expect(receiver.events).toHaveLength(5);
  expect(elsewhere.requests).toEqual([]);
  expect(await client.webhooks.get('h')).toMatchObject({
    delivered: 5,
    error: null,
    failing_since: null,
  });
  expect(lines).toHaveLength(4);
  expectNoSecretIn(lines.join(''));
});

test('a slow receiver is cut off and tried again; the same error is written once', async () => {
  const { client, hook, drains } = await served({ timeout: 200 });
  const receiver = await Receiver.up();
  receiver.behaviour = silent;
  await hook('h', receiver, 1);
  await until('it was tried three times', () => receiver.requests.length >= 3);
  const { items } = await client.log.read({ types: ['record_webhook_attempt'] });
  expect(items).toMatchObject([{ data: { error: 'no answer within 200 ms' } }]);
  receiver.behaviour = answering(200);
  await drains('h');
  expect(receiver.events).toHaveLength(1);
});

test('a receiver that hangs holds up neither another webhook nor the end of the node', async () => {
  const { hook, drains } = await served();
  const [hanging, well] = [await Receiver.up(), await Receiver.up()];
  hanging.behaviour = silent;
  await hook('a', hanging, 3);
  await hanging.gets('test');
  await hook('b', well, 3);
  await drains('b');
  expect([hanging.requests.length, well.requests.length]).toEqual([1, 3]);
});

test('the command line skips an event, and gives those that wait a new URL and secret', async () => {
  const { node, cli, hook, fails, drains } = await served({ retry: NEVER });
  const [before, after] = [await Receiver.up(), await Receiver.up()];
  before.behaviour = answering(400);
  await hook('h', before, 2);
  await fails('h', '400');
  expect((await cli('webhooks show h')).out).toContain('2, numbered 1 to 2');
  await cli('webhooks skip h 1');
  const file = (name: string) => join(node.directory, name);
  for (const [name, text] of Object.entries({ url: after.url, new: OTHER_SECRET, old: SECRET }))
    await writeFile(file(name), `${text}\n`);
  expect(
    await cli(
      `webhooks put h @${file('url')} --secret-file ${file('new')} --former-secret-file ${file('old')}`,
    ),
  ).toMatchObject({ exit: 0 });
  await drains('h');
  const [request] = after.requests;
  expect([SECRET, OTHER_SECRET].map((secret) => verified(request!, secret).sequence)).toEqual([
    2, 2,
  ]);
  expect(() => verified(before.requests[0]!, OTHER_SECRET)).toThrow('signature');
  expect((await cli('webhooks show h')).out).toContain('1 delivered, 1 skipped, 0 dropped');
  await cli('webhooks delete h');
  expect((await cli('webhooks')).out).toContain('there are no webhooks');
});

test('by whichever way a webhook is put or refused, no answer, entry, stream or export has its secrets', async () => {
  const { node, url, ask, cli, drains } = await served();
  const receiver = await Receiver.up();
  const socket = new WebSocket(`${url.replace('http', 'ws')}/v1/stream?after=0`);
  let streamed = '';
  socket.on('message', (bytes: Buffer) => (streamed += bytes.toString()));
  await once(socket, 'open');
  const good = { url: receiver.url, secret: SECRET, former_secret: OTHER_SECRET };
  const bad = [
    { secret: `${SECRET}!` },
    { url: `ftp://127.0.0.1${PATH}` },
    { url: receiver.url.replace('127.0.0.1', 'localhost') },
    { secrte: SECRET },
    { secret: '' },
  ];
  const shown: string[] = [];
  for (const [ref, fields] of [good, ...bad.map((fault) => ({ ...good, ...fault }))].entries()) {
    const command = (id: string) => ({ type: 'put_webhook', data: { id, ...fields } });
    const answers = [
      await ask.put('/v1/webhooks/rest', fields, { 'idempotency-key': `k${ref}` }),
      await ask.put('/v1/webhooks/rest', fields, { 'idempotency-key': `k${ref}` }),
      await ask.put('/v1/webhooks/dry?dry_run=true', fields),
      await ask.post('/v1/commands', command('name')),
      await ask.post('/v1/commands/batch', { commands: [command('batch')] }),
    ];
    expect(answers.map(({ body }) => body.code)).toEqual(
      answers.map(() => (ref === 0 ? undefined : 'validation-failed')),
    );
    shown.push(...answers.map(({ text }) => text));
    socket.send(JSON.stringify({ kind: 'propose', ref, key: `s${ref}`, ...command('socket') }));
    await until('the socket is answered', () => streamed.includes(`"ref":${ref}`));
  }
  // A refusal by the rules is an entry, too.
  expect((await ask.put('/v1/webhooks/rest', good, { 'if-none-match': '*' })).status).toBe(412);
  await ask.post('/webhook/test');
  for (const id of ['rest', 'name', 'batch', 'socket']) await drains(id);
  expect(receiver.events).toHaveLength(4);
  expect(receiver.requests[0]?.path).toBe(PATH);
  await until('the stream has caught up', () => streamed.includes('webhook_delivered'));
  socket.terminate();

  for (const path of ['/v1/log', '/v1/webhooks', '/v1/webhooks/rest', '/status', '/metrics'])
    shown.push((await ask.get(path)).text);
  const exported = join(node.directory, 'export');
  const lines = {
    [`log export --out ${exported}`]: 0,
    'log dump': 0,
    [`webhooks put x ftp://a${PATH}`]: 1,
    [`webhooks put x ${receiver.url} --secret-file ${SECRET}`]: 2,
  };
  for (const [line, exit] of Object.entries(lines)) {
    const ended = await cli(line);
    expect(ended).toMatchObject({ exit });
    shown.push(ended.out, ended.err);
  }
  const whole = [streamed, await readFile(exported, 'latin1')];
  for (const text of whole) expect(text).toContain('sealed:1:');
  expectNoSecretIn([...whole, ...shown].join('\n'));
});

test('a node without a key refuses a webhook, and writes nothing', async () => {
  const { ask } = await served({ key: undefined });
  const { body } = await ask.put('/v1/webhooks/h', {
    url: (await Receiver.down()).url,
    secret: SECRET,
  });
  expect(body).toMatchObject({ code: 'conflict', detail: expect.stringContaining('WEBHOOK_KEY') });
  expect((await ask.get('/v1/log?type=put_webhook')).body.items).toEqual([]);
});
