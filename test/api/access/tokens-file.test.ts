/** A whole node with a file of tokens: it is read again when it changes, and its tokens appear nowhere else. */
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pino } from 'pino';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { type Config, loadConfig } from '../../../src/config/config.ts';
import { Node } from '../../../src/node/node.ts';
import { until } from '../../support/condition.ts';
import { Listening } from '../../support/api/listening.ts';
import { bearing } from './token-node.ts';

const FIRST = 'the-first-token-of-gpu-7';
const SECOND = 'the-second-token-of-gpu-7';

let directory: string;
let tokens: string;
let lines: string;
let node: Node | undefined;
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'quorate-tokens-'));
  tokens = join(directory, 'tokens.json');
  lines = '';
  node = undefined;
});
afterEach(async () => {
  await node?.stop();
  await rm(directory, { recursive: true, maxRetries: 5 });
});

const entry = (token: string): object => ({ actor: 'gpu-7', role: 'worker', token });

function config(): Config {
  const flags = { DATA_DIR: join(directory, 'data'), P2P_PORT: '0', AUTH_TOKENS_FILE: tokens };
  const loaded = loadConfig({ env: {}, flags });
  if (loaded.kind === 'faults') throw new Error(JSON.stringify(loaded.faults));
  return loaded.config;
}

async function start(): Promise<Node> {
  const logger = pino({ level: 'debug' }, { write: (line: string) => (lines += line) });
  return (node = await Node.start(config(), logger));
}

async function status({ url }: Node, token: string): Promise<number> {
  return (await fetch(`${url}/status`, { headers: bearing(token) })).status;
}

test('tokens change while the node runs; a wrong file changes nothing', async () => {
  await writeFile(tokens, JSON.stringify([entry(FIRST)]));
  const running = await start();
  expect(await status(running, FIRST)).toBe(200);
  const listening = await Listening.connect(running.url, 'after=0', bearing(FIRST));
  await listening.hears('subscribed');
  await writeFile(tokens, `[{"token": "${SECOND}`);
  await until('the fault is told', () => lines.includes('invalid_tokens_file_ignored'));
  expect(await status(running, FIRST)).toBe(200);
  await writeFile(tokens, JSON.stringify([entry(SECOND)]));
  await until('the new token counts', async () => (await status(running, SECOND)) === 200);
  // The attempts with the new token were failures, so the address may have to wait first.
  await until('the old token is refused', async () => (await status(running, FIRST)) === 401);
  expect((await listening.ends()).code).toBe(4401);
  expect(lines).not.toMatch(/the-(first|second)-token/);
});

test('a node does not start without the tokens it was told of', async () => {
  await expect(start()).rejects.toThrow(`AUTH_TOKENS_FILE ${tokens} cannot be read`);
  await writeFile(tokens, JSON.stringify([{ ...entry(FIRST), role: 'boss' }]));
  await expect(start()).rejects.toThrow('is wrong at entry 1, role: is one of reader, worker');
});
