/** Settings as people type them, as tools pass them on, and as editors save them. */
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { homedir, tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { loadConfig } from '../../src/config/config.ts';
import { pathReader } from '../../src/config/values.ts';
import { WatchedFile } from '../../src/config/watched-file.ts';
import { quorate } from '../cli/command.ts';

function read(env: NodeJS.ProcessEnv) {
  const loaded = loadConfig({ env, flags: {} });
  return loaded.kind === 'ok' ? loaded.config : loaded.faults;
}

test.each([
  ['quotes of an env file', { QUORATE_P2P_PORT: '"8771"' }, { port: 8771 }],
  ['quotes around a path', { QUORATE_DATA_DIR: "'/srv/q'" }, { dataDir: '/srv/q' }],
  [
    'the home directory',
    { QUORATE_DATA_DIR: '~/quorate' },
    { dataDir: join(homedir(), 'quorate') },
  ],
  ['letter case', { QUORATE_LOG_LEVEL: 'DEBUG' }, { logLevel: 'debug' }],
  ['an IPv6 address in brackets', { QUORATE_HOST: '[::1]' }, { host: '::1' }],
  ['a duration of two units', { QUORATE_STOP_TIMEOUT: '1m30s' }, { stopTimeoutMs: 90_000 }],
  ['a bare duration', { QUORATE_STOP_TIMEOUT: '20' }, { stopTimeoutMs: 20_000 }],
  ['all, in capitals', { QUORATE_LOG_RETENTION: 'ALL' }, { retention: { kind: 'all' } }],
  [
    'a time to keep the log',
    { QUORATE_LOG_RETENTION: '30 days' },
    { retention: { kind: 'duration', milliseconds: 30 * 86_400_000 } },
  ],
  [
    'a size to keep of the log',
    { QUORATE_LOG_RETENTION: '1.5GiB' },
    { retention: { kind: 'bytes', bytes: 1.5 * 2 ** 30 } },
  ],
  ['a size without B', { QUORATE_HISTORY_BUDGET: '512M' }, { historyBytes: 2 ** 29 }],
  [
    'a comma behind the last name',
    { QUORATE_NODE_ID: 'a', QUORATE_PEERS: 'b@localhost, c@localhost,' },
    { cluster: { voters: ['a', 'b', 'c'] } },
  ],
  ['a comment behind a path', { QUORATE_DATA_DIR: '/srv/q  # data' }, { dataDir: '/srv/q' }],
  ['a comment behind quotes', { QUORATE_DATA_DIR: '"/srv/a # b" # c' }, { dataDir: '/srv/a # b' }],
  ['a number sign in a name', { QUORATE_DATA_DIR: '/srv/run #1' }, { dataDir: '/srv/run #1' }],
  ['a comment behind a number', { QUORATE_P2P_PORT: '8771 # HTTP\r' }, { port: 8771 }],
  ['empty values', { QUORATE_PEERS: '""', QUORATE_JOIN: '\r' }, { cluster: undefined }],
  ['a byte order mark before a name', { '\uFEFFQUORATE_P2P_PORT': '8771' }, { port: 8771 }],
  ['percent', { QUORATE_DISK_THROTTLE: '80%' }, { disk: { throttle: 0.8 } }],
  ['one percent', { QUORATE_LOAD_MAX_FOR_NEW_JOBS: '1%' }, { membership: { loadMax: 1 } }],
  ['another word for off', { QUORATE_HTTP_TLS: 'False' }, { http: { tls: undefined } }],
  ['the level as Python has it', { QUORATE_LOG_LEVEL: 'WARNING' }, { logLevel: 'warn' }],
  [
    'quotes around each name, and a line for each',
    { QUORATE_NODE_ID: 'a', QUORATE_PEERS: '"b@localhost"\n"c@localhost"\n' },
    { cluster: { voters: ['a', 'b', 'c'] } },
  ],
  [
    'brackets in the list of webhooks, and quotes around their key',
    { QUORATE_WEBHOOK_ALLOW: '[::1]', QUORATE_WEBHOOK_KEY: '"sixteen letters!"' },
    { webhooks: { allow: ['::1'], key: 'sixteen letters!' } },
  ],
  ['the variables of a worker', { QUORATE_WORK_ID: 'w1' }, { port: 8770 }],
  [
    'the files of a worker',
    {
      QUORATE_RESULT_FILE: 'r',
      QUORATE_PROGRESS_FILE: 'p',
      QUORATE_GPU_LOCK_DIR: 'd',
      QUORATE_WORK_MARK: 'm',
    },
    { port: 8770 },
  ],
])('%s', (_what, env, expected) => {
  expect(read(env)).toMatchObject(expected);
});

test.each([
  ['QUORATE_RAFT_HEARTBEAT', '"80"', 'write 80ms or 80s'],
  ['QUORATE_SWIM_SUSPICION_TIMEOUT', '1500', 'write 1500ms or 1500s'],
  ['QUORATE_PEER_TIMEOUT', '15000', 'write 15000ms'],
  ['RINGRIFT_P2P_HEARTBEAT_INTERVAL', '5000', 'write 5000ms'],
  ['QUORATE_WEBHOOK_TIMEOUT', '5000', 'write 5000ms'],
  ['QUORATE_WEBHOOK_RETRY', '500', 'write 500ms'],
  ['QUORATE_STOP_TIMEOUT', '10000', 'write 10000ms'],
  ['QUORATE_SEALED_GROUP_RETENTION', '30', 'write 30d or 30s'],
  ['QUORATE_SEALED_GROUP_RETENTION', '6M', 'minutes or months'],
  ['QUORATE_LOG_RETENTION', '30', 'has no unit'],
  ['QUORATE_DATA_DIR', '${HOME}/q', 'only a shell would expand'],
  ['QUORATE_DATA_DIR', '~ana/q', 'only a shell would expand'],
  ['QUORATE_DATA_DIR', '"/srv/q', 'a quote without its partner'],
  ['QUORATE_DATA_DIR', '/srv/donn\uFFFDes', 'is not UTF-8'],
  ['QUORATE_ADVERTISE_HOST', '10.0.0.256', 'is not a host name'],
  ['QUORATE_PEERS', 'b@localhost, c, d@localhost', 'correct "c"'],
  ['QUORATE_SWIM_ADDRESSES', 'a,b,c,d,e', 'up to 4 hosts'],
  ['quorate_data_dir', '/srv/q', 'did you mean'],
])('%s=%s is refused', (name, text, problem) => {
  expect(read({ [name]: text })).toMatchObject([
    { name, problem: expect.stringContaining(problem) },
  ]);
});

test('a path is shown as the node uses it', async () => {
  const { out } = await quorate(['config'], { QUORATE_DATA_DIR: '"/srv/q"' });
  expect(out).toMatch(/^QUORATE_DATA_DIR +\/srv\/q /m);
});

test('a flag for a list may be repeated', async () => {
  const { out } = await quorate(['config', '--peers', 'b@localhost', '--peers', 'c@localhost']);
  expect(out).toContain('b@localhost,c@localhost');
});

test('what may be minutes or MiB is refused', () => {
  expect(read({ QUORATE_LOG_RETENTION: '512M' })).toMatchObject([
    { name: 'QUORATE_LOG_RETENTION' },
  ]);
});

test('a bare number of seconds that was meant in milliseconds is refused', () => {
  expect(read({ QUORATE_RAFT_HEARTBEAT: '80', QUORATE_RAFT_ELECTION: '1' })).toEqual([
    {
      name: 'QUORATE_RAFT_HEARTBEAT',
      problem: 'is "80", which counts seconds; write 80ms or 80s',
      example: 'QUORATE_RAFT_HEARTBEAT=80ms',
    },
  ]);
});

describe('files', () => {
  let folder: string;
  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), 'quorate-typed-'));
  });
  afterAll(() => rm(folder, { recursive: true }));

  async function said(content: string | Buffer): Promise<string> {
    const path = join(folder, 'q.json');
    await writeFile(path, content);
    const { exit, out, err } = await quorate(['config', '--config', path]);
    return `${exit} ${out}${err}`;
  }

  test('a byte order mark is left out', async () => {
    expect(await said('\uFEFF{ "p2p_port": 18911 }')).toMatch(/^0 [^]*18911/);
  });

  test('UTF-16, lists, and names as flags spell them are read', async () => {
    const text = '\uFEFF{ "p2p-port": 18911, "peers": ["b@localhost", "c@localhost"] }';
    expect(await said(Buffer.from(text, 'utf16le'))).toMatch(
      /^0 [^]*18911[^]*b@localhost,c@localhost/,
    );
  });

  test('a directory that an older build named with a comment is found again', async () => {
    const dataDir = join(folder, 'q # data');
    await mkdir(dataDir);
    expect(read({ QUORATE_DATA_DIR: dataDir })).toMatchObject({ dataDir });
  });

  test('a watched file, such as that of the tokens, may be UTF-16', async () => {
    const path = join(folder, 'tokens.json');
    await writeFile(path, Buffer.from('\uFEFF[]', 'utf16le'));
    const ignored = (): void => undefined;
    const clock = { after: () => ignored };
    const file = new WatchedFile({ path, clock, onChange: ignored, onMissing: ignored });
    expect(await file.start()).toBe('[]');
  });

  test.each([
    ['a name twice', '{\n"p2p_port": 1,\n"P2P_PORT": 2}', /set twice, at lines 2 and 3/],
    ['a comment', '{\n// HTTP\n"p2p_port": 1}', /line 2: JSON has no comments/],
    [
      'a value without quotes',
      '{\n"host": local,\n"p2p_port": 1\n}',
      /line 2: a value is expected/,
    ],
    ['a list for one value', '{ "data_dir": ["a", "b"] }', /data_dir in \S+ is a list/],
    ['a long number', '{ "node_id": 12345678901234567891 }', /node_id in \S+ loses digits/],
    ['no text', '\n', /q\.json is empty/],
    ['another encoding', Buffer.from('{ "data_dir": "/srv/donn\u00E9es" }', 'latin1'), /not UTF-8/],
    ['a comma too many', '{\n  "p2p_port": 1,\n}', /not valid JSON at line 3: a comma follows/],
    ['null', '{ "log_level": null }', /log_level in \S+q\.json must be/],
    ['a list', '[]', /not a JSON object/],
  ])('%s is refused with where it is', async (_what, content, expected) => {
    const answer = await said(content);
    expect(answer).toMatch(/^78 /);
    expect(answer).toMatch(expected);
  });
});

test('a directory that an older build named with ~ or quotes is found again', () => {
  const old = ['~/data', '"/srv/q"'];
  const reader = pathReader((path) => old.includes(path));
  expect(old.map((text) => reader.parse(text))).toEqual(old);
  expect(reader.parse("'/srv/q'")).toBe('/srv/q');
});
