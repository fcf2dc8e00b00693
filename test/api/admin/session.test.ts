/** Who is asked for what: tokens, cookies, pages of other sites, and addresses that try tokens. */
import { afterEach, expect, test } from 'vitest';
import type { TokenAccess, TokenAccessOptions } from '../../../src/api/access/access.ts';
import { SESSION_SECONDS } from '../../../src/api/access/sessions.ts';
import { digestOf } from '../../../src/api/access/tokens.ts';
import { Asking } from '../ask.ts';
import { Listening } from '../../support/api/listening.ts';
import { type RunningNode, startNode } from '../../support/api/running-node.ts';
import { bearing, CREDENTIALS, tokenAccess, TOKENS } from '../access/token-node.ts';

let node: RunningNode;
let ask: Asking;
let access: TokenAccess;
async function start(changes: Partial<TokenAccessOptions> = {}): Promise<void> {
  access = tokenAccess(changes);
  node = await startNode({ access });
  ask = new Asking(node.server);
}
afterEach(() => node.stop());

/** The cookie as a browser would send it back. */
async function signedIn(token: string): Promise<Record<string, string>> {
  const { headers } = await ask.post('/v1/session', { token });
  return { cookie: String(headers['set-cookie']).split(';')[0]! };
}

test('a browser trades its token for a cookie, uses it, and ends it', async () => {
  await start();
  const said = await ask.post('/v1/session', { token: TOKENS.worker });
  const session = { actor: 'the-worker', role: 'worker', required: true };
  expect(said.body).toEqual(session);
  const header = String(said.headers['set-cookie']);
  expect(header).toMatch(
    /^quorate_session=[^;]+; Path=\/; Max-Age=43200; HttpOnly; SameSite=Strict$/,
  );
  expect(header).not.toContain(TOKENS.worker);
  const cookie = { cookie: `theme=dark; ${header.split(';')[0]}` };
  expect((await ask.get('/v1/session', cookie)).body).toEqual(session);
  expect((await ask.put('/v1/locks/l', { owner: 'me' }, cookie)).status).toBe(200);
  const ended = await ask.send('DELETE', '/v1/session', undefined, cookie);
  expect(ended.headers['set-cookie']).toMatch(/^quorate_session=; .*Max-Age=0/);
  expect((await ask.get('/v1/locks/l', cookie)).status).toBe(401);
});

test('the header signs in as well as the body; over https the cookie stays there', async () => {
  await start();
  const origin = { host: 'quorate.example', origin: 'https://quorate.example' };
  const { body, headers } = await ask.post('/v1/session', undefined, {
    ...bearing(TOKENS.admin),
    ...origin,
  });
  expect(body).toMatchObject({ actor: 'the-admin', role: 'admin' });
  expect(headers['set-cookie']).toMatch(/; Secure$/);
});

test.each([
  ['/quorate', '/quorate/'],
  ['/tools/quorate/', '/tools/quorate/'],
  ['quorate', '/'],
  ['/a; Domain=example.org', '/'],
])('with the prefix %s, the cookie is set and cleared for %s', async (prefix, path) => {
  await start();
  const headers = { 'x-forwarded-prefix': prefix };
  const begun = await ask.post('/v1/session', { token: TOKENS.worker }, headers);
  const ended = await ask.send('DELETE', '/v1/session', undefined, headers);
  for (const response of [begun, ended])
    expect(response.headers['set-cookie']).toContain(`; Path=${path}; Max-Age`);
});

test('a session is open to ask about, whoever asks', async () => {
  await start();
  expect((await ask.get('/v1/session')).body).toEqual({ actor: null, role: null, required: true });
  await node.stop();
  await start({ anonymous: 'reader' });
  expect((await ask.get('/v1/session')).body).toMatchObject({ actor: null, role: 'reader' });
  await node.stop();
  node = await startNode();
  ask = new Asking(node.server);
  const local = { actor: 'loopback', role: 'admin', required: false };
  expect((await ask.get('/v1/session')).body).toEqual(local);
  expect((await ask.post('/v1/session', { token: 'any' })).body).toEqual(local);
  expect((await ask.send('DELETE', '/v1/session')).status).toBe(200);
});

test('a cookie is worth nothing once it is old, changed, or its token is gone', async () => {
  let now = 1_000_000;
  await start({ clock: { now: () => now, monotonic: () => now } });
  const cookie = await signedIn(TOKENS.reader);
  expect((await ask.get('/status', cookie)).status).toBe(200);
  const changed = { cookie: cookie['cookie']!.replace(/.$/, (last) => (last === 'A' ? 'B' : 'A')) };
  expect((await ask.get('/status', changed)).status).toBe(401);
  now += SESSION_SECONDS * 1000;
  expect((await ask.get('/status', cookie)).status).toBe(401);
  const another = await signedIn(TOKENS.reader);
  access.replace(CREDENTIALS.filter(({ role }) => role !== 'reader'));
  expect((await ask.get('/status', another)).status).toBe(401);
});

test('nodes with one key take each other’s cookies', async () => {
  const key = Buffer.alloc(32, 7);
  await start({ key });
  const cookie = await signedIn(TOKENS.reader);
  await node.stop();
  await start({ key });
  expect((await ask.get('/status', cookie)).status).toBe(200);
  await node.stop();
  await start();
  expect((await ask.get('/status', cookie)).status).toBe(401);
});

test('a refusal names the role that is missing, and what to do', async () => {
  await start();
  const unknown = await ask.get('/status');
  expect(unknown.status).toBe(401);
  expect(unknown.headers['www-authenticate']).toBe('Bearer realm="quorate"');
  expect(unknown.body).toMatchObject({ code: 'unauthenticated', required_role: 'reader' });
  expect(unknown.body['detail']).toContain('quorate token new');
  const poor = await ask.put('/v1/queues/q', {}, bearing(TOKENS.worker));
  expect(poor.status).toBe(403);
  expect(poor.body['detail']).toMatch(
    /the-worker has the role worker.*needs the role operator.*AUTH_TOKENS_FILE/,
  );
  const basic = await ask.get('/status', { authorization: 'Basic YTpi' });
  expect(basic.body['detail']).toContain('Authorization: Bearer TOKEN');
});

test('entries say who wrote them; a key belongs to whoever used it', async () => {
  await start();
  const key = { 'idempotency-key': 'one' };
  const add = { work_id: 'w' };
  const first = await ask.post('/v1/work', add, { ...bearing(TOKENS.worker), ...key });
  const other = await ask.post('/v1/work', add, { ...bearing(TOKENS.admin), ...key });
  expect([first.status, other.body.code]).toEqual([200, 'exists']);
  const { body, text } = await ask.get('/v1/log?after=1', bearing(TOKENS.reader));
  expect(body.items.map(({ actor }) => actor)).toEqual(['the-worker', 'the-admin']);
  for (const token of Object.values(TOKENS)) expect(text).not.toContain(token);
});

test('an address that sends wrong tokens has to wait, but not with a token it used before', async () => {
  let now = 0;
  await start({ clock: { now: () => now, monotonic: () => now } });
  const tried = (token: string) => ask.get('/status', bearing(token));
  expect((await tried(TOKENS.worker)).status).toBe(200);
  for (let time = 0; time < 10; time++) expect((await tried(`wrong-${time}`)).status).toBe(401);
  const slowed = await tried(TOKENS.admin);
  expect(slowed.body).toMatchObject({ code: 'rate-limited', retry_after_seconds: 1 });
  expect(slowed.headers['retry-after']).toBe('1');
  expect((await tried(TOKENS.worker)).status).toBe(200);
  now += 1_000;
  expect((await tried(TOKENS.admin)).status).toBe(200);
  expect((await tried('wrong')).status).toBe(401);
  now += 1_999;
  expect((await tried('wrong')).status).toBe(429);
  now += 600_000;
  expect((await tried('wrong')).status).toBe(401);
  expect((await tried('wrong')).status).toBe(401);
});

test('a client that repeats an outdated token does not delay a neighbour at its address', async () => {
  await start({ clock: { now: () => 0, monotonic: () => 0 } });
  for (let time = 0; time < 30; time++) await ask.get('/status', bearing('outdated-token-of-old'));
  expect((await ask.get('/status', bearing('outdated-token-of-old'))).status).toBe(429);
  expect((await ask.get('/status', bearing(TOKENS.admin))).status).toBe(200);
});

test('a long token works at an address that guesses, and a short one looks like a wrong guess', async () => {
  const long = `quorate_${'7'.repeat(43)}`;
  const credentials = [
    ...CREDENTIALS,
    { actor: 'new', role: 'reader', digest: digestOf(long) } as const,
  ];
  await start({ credentials, clock: { now: () => 0, monotonic: () => 0 } });
  for (let time = 0; time < 30; time++) await ask.get('/status', bearing(`guess-${time}`));
  expect((await ask.get('/status', bearing(long))).status).toBe(200);
  const [right, wrong] = [
    await ask.get('/status', bearing(TOKENS.admin)),
    await ask.get('/status', bearing('guess')),
  ];
  expect([right.status, right.body]).toEqual([429, wrong.body]);
});

test.each([
  ['10.0.0.7:8770', undefined, 200],
  ['[fd00::7]:8770', 'http://[fd00::7]:8770', 200],
  ['Quorate.Example', 'https://quorate.example', 200],
  ['127.0.0.1:8770', 'https://quorate.example', 200],
  ['rebound.example', undefined, 403],
  ['10.0.0.7:8770', 'http://10.0.0.7:9999', 403],
  ['localhost:8770', 'http://localhost:3000', 403],
  ['10.0.0.7', 'https://evil.example', 403],
  ['10.0.0.7', 'null', 403],
])('a browser that asks %s for the page %s is answered %i', async (host, origin, expected) => {
  await start({ anonymous: 'reader' });
  const headers = { host, ...(origin === undefined ? {} : { origin }) };
  expect((await ask.get('/status', headers)).status).toBe(expected);
  // What carries a token was sent on purpose, and the health of a node is no secret.
  expect((await ask.get('/status', { ...headers, ...bearing(TOKENS.reader) })).status).toBe(200);
  expect((await ask.get('/health', headers)).status).toBe(200);
});

test('a websocket takes the cookie; what it may ask and propose depends on the role', async () => {
  await start();
  const url = await node.server.listen({ port: 0, host: '127.0.0.1' });
  const refused = await Listening.connect(url);
  await refused.ends();
  expect(refused.heard).toEqual([]);
  const reader = await Listening.connect(url, 'after=0', await signedIn(TOKENS.reader));
  reader.say({ kind: 'get', ref: 1, path: '/v1/locks' });
  reader.say({ kind: 'propose', ref: 2, type: 'acquire_lock', data: { name: 'l', owner: 'me' } });
  expect(await reader.hears('got')).toMatchObject({ ref: 1 });
  expect(await reader.hears('refused')).toMatchObject({
    ref: 2,
    problem: { code: 'forbidden', required_role: 'worker' },
  });
  const worker = await Listening.connect(url, 'after=0', bearing(TOKENS.worker));
  worker.say({ kind: 'propose', ref: 3, type: 'acquire_lock', data: { name: 'l', owner: 'me' } });
  expect(await worker.hears('proposed')).toMatchObject({ ref: 3, outcome: 'applied' });
  worker.say({ kind: 'propose', ref: 4, type: 'pause_queue', data: { queue: 'q' } });
  expect(await worker.hears('refused')).toMatchObject({ problem: { required_role: 'operator' } });
  reader.socket.close();
  worker.socket.close();
});
