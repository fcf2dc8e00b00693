/** Allow-list, keyring, messages, pauses and single attempts. Only loopback receivers of the test are called. */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { realClock } from '../../src/base/real-clock.ts';
import {
  allowsAddress,
  isAllowListEntry,
  refusalOfUrl,
} from '../../src/protocols/webhooks/allow-list.ts';
import { pauseAfter } from '../../src/protocols/webhooks/deliveries.ts';
import { Keyring } from '../../src/protocols/webhooks/keyring.ts';
import { isSigningSecret, buildMessage } from '../../src/protocols/webhooks/message.ts';
import { post } from '../../src/protocols/webhooks/post.ts';
import { answering, KEY, Receiver, SECRET } from './receiver.ts';

test.each([
  ['hooks.example', 'https://HOOKS.example:8443/a', true],
  ['hooks.example', 'https://hooks.example.other.example', false],
  ['hooks.example', 'https://hooks.example@other.example', false],
  ['*.hooks.example', 'https://a.b.hooks.example', true],
  ['*.hooks.example', 'https://myhooks.example', false],
  ['10.0.0.0/8', 'http://10.1.2.3', true],
  ['10.0.0.0/8', 'http://11.1.2.3', false],
  ['fd00::/8', 'http://[fd00::7]:80', true],
  ['*', 'http://11.1.2.3', true],
  ['*', 'http://0x7f.1', false],
  ['*', 'http://[::ffff:10.0.0.1]', false],
])('with %s listed, %s is allowed: %s', (entry, url, isAllowed) => {
  expect(isAllowListEntry(entry)).toBe(true);
  expect(refusalOfUrl([entry], new URL(url)) === undefined).toBe(isAllowed);
  expect(refusalOfUrl([], new URL(url))).toContain('WEBHOOK_ALLOW');
});

test.each(
  '0.0.0.0 127.0.0.1 10.0.0.1 172.16.0.1 192.168.0.1 100.64.0.1 169.254.0.1 224.0.0.1 :: ::1 ::a00:1 fe80::1 fd00::1 ::ffff:a00:1 64:ff9b::a00:1 2002:a00:1::'.split(
    ' ',
  ),
)('%s is allowed only when it is listed', (address) => {
  expect([allowsAddress(['*'], address), allowsAddress([address], address)]).toEqual([false, true]);
});

test.each(['https://a.example', 'a.example:80', '10/8', '10.0.0.0/33', '10.0.0.256', '*a.example'])(
  '%s is no entry',
  (entry) => {
    expect(isAllowListEntry(entry)).toBe(false);
  },
);

test('a sealed text opens only whole, for its webhook, with its key', () => {
  const ring = (key: string, formerKey?: string) => new Keyring({ key, formerKey, randomBytes });
  const [old, both, fresh] = [ring(KEY, KEY), ring('new', KEY), ring('new')];
  const credentials = { url: 'https://hooks.example/x', secrets: [SECRET] };
  const sealed = old.encrypt('h', credentials);
  expect(both.decrypt('h', sealed)).toEqual(credentials);
  for (const opened of [
    fresh.decrypt('h', sealed),
    old.decrypt('g', sealed),
    old.decrypt('h', sealed.slice(0, -4)),
    old.decrypt('h', ''),
  ])
    expect(opened).toBeUndefined();
  const renewed = both.reencrypt('h', sealed)!;
  expect(fresh.decrypt('h', renewed)).toEqual(credentials);
  expect([both.reencrypt('h', renewed), old.reencrypt('h', sealed)]).toEqual([
    undefined,
    undefined,
  ]);
});

test('a signing secret has 24 to 64 bytes in plain base64', () => {
  const sized = [23, 24, 64, 65].map((bytes) => `whsec_${Buffer.alloc(bytes).toString('base64')}`);
  expect([...sized, `${SECRET}!`, SECRET.slice(6)].map(isSigningSecret)).toEqual([
    false,
    true,
    true,
    false,
    false,
    false,
  ]);
});

test('in Slack and Discord the error of a worker stays text', () => {
  const event = {
    type: 'work_dead',
    data: { work_id: 'w', status: 'dead', error: '<!channel> & *all* @here <@7> [a](b)' },
  } as const;
  const { body } = buildMessage(
    { format: 'slack', incarnation: 1 },
    { id: 'h', sequence: 1, index: 2, at: 0, event },
    [],
    0,
  );
  expect(JSON.parse(body)).toEqual({
    text: 'Work w is given up (dead): &lt;!channel&gt; &amp; *all* @\u200Bhere &lt;\u200B@7&gt; [a]\u200B(b)',
    mrkdwn: false,
  });
});

test('pauses double up to five minutes; a receiver may ask for up to an hour', () => {
  const pause = (failures: number, retryAfter = 0, drawn = 0) =>
    pauseAfter(failures, { error: 'down', retryAfter }, { retry: 1000, random: () => drawn });
  expect([pause(1), pause(3), pause(5000), pause(1, 0, 1), pause(1, 7000), pause(1, 1e12)]).toEqual(
    [1000, 4000, 300_000, 800, 7000, 3_600_000],
  );
});

/** Every name stands for loopback. */
function attempt(url: string, allow = ['127.0.0.1']) {
  const resolve = () => Promise.resolve([{ address: '127.0.0.1', family: 4 }]);
  const options = { allow, resolve, timeout: 120_000, userAgent: 'test', clock: realClock };
  return post(options, new URL(url), { headers: {}, body: '{}' }, new AbortController().signal);
}

test('a listed name with a private address is called only when that is listed, too', async () => {
  const { port, requests, url: literal } = await Receiver.up();
  const url = `http://hooks.test:${port}/`;
  expect((await attempt(url, ['hooks.test'])).error).toContain('only private addresses');
  expect((await attempt(literal, ['*'])).error).toContain('WEBHOOK_ALLOW');
  expect(requests).toEqual([]);
  expect(await attempt(url, ['hooks.test', '127.0.0.0/8'])).toEqual({ error: null });
});

test('Retry-After is read, a body is not waited for, and an upgrade is a failure', async () => {
  const receiver = await Receiver.up();
  receiver.behaviour = answering(429, { 'retry-after': '7' });
  expect(await attempt(receiver.url)).toEqual({
    error: 'the receiver answered 429',
    retryAfter: 7000,
  });
  receiver.behaviour = (response) => void response.write('and it never ends');
  expect(await attempt(receiver.url)).toEqual({ error: null });
  receiver.behaviour = answering(101, { connection: 'upgrade', upgrade: 'other' });
  expect((await attempt(receiver.url)).error).toEqual(expect.any(String));
});

test('a certificate of an unknown authority is refused', async () => {
  const [cert, key] = ['crt', 'key'].map((end) =>
    readFileSync(new URL(`../support/certificates/a.${end}`, import.meta.url)),
  );
  const server = createServer({ cert, key }, (_request, response) => response.end()).listen(
    0,
    '127.0.0.1',
  );
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const { error } = await attempt(`https://127.0.0.1:${(server.address() as AddressInfo).port}`);
  expect(error).toMatch(/UNABLE_TO_VERIFY|CERT/);
});
