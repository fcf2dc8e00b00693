/** Options and arguments as people type them. */
import { writeFile } from 'node:fs/promises';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { parseCpus, parseGpus } from '../../../src/cli/terminal/arguments.ts';
import { readAddress } from '../../../src/cli/terminal/node-address.ts';
import { parseTime } from '../../../src/cli/terminal/time-argument.ts';
import { type RunningNode, startNode } from '../../support/api/running-node.ts';
import { temporaryDirectory } from '../../support/log/fixtures.ts';
import { type Ended, quorate } from '../command.ts';

let node: RunningNode;
let url: string;

beforeAll(async () => {
  node = await startNode();
  url = await node.server.listen({ host: '127.0.0.1', port: 0 });
});
afterAll(() => node.stop());

function ask(line: string, ...more: readonly string[]): Promise<Ended> {
  return quorate([...line.split(' '), ...more], { QUORATE_URL: `${url} # a comment` });
}

test.each([
  ['8 x H100', 'H100', 8],
  ['8*H100', 'H100', 8],
  ['8 H100', 'H100', 8],
  ['H100x8', 'H100', 8],
  ['H100:8', 'H100', 8],
  ['RTX 4090', 'RTX 4090', 1],
  ['7900XTX', '7900XTX', 1],
  ['MI300X', 'MI300X', 1],
])('--gpu %s is %s, %i times', (text, model, count) => {
  expect(parseGpus(text)).toEqual({ model, count });
});

test('--cpus takes thousandths as Kubernetes writes them', () => {
  expect(['500m', '.5', '0.5'].map(parseCpus)).toEqual([500, 500, 500]);
});

test.each([
  ['2030-01-31', '2030-01-30T23:00:00.000Z'],
  ['2030-01-31 8:00', '2030-01-31T07:00:00.000Z'],
  ['2030-01-31 08:00 UTC', '2030-01-31T08:00:00.000Z'],
  ['2030-01-31t08:00:05.25-05', '2030-01-31T13:00:05.250Z'],
  ['2030-01-31T08:00+0530', '2030-01-31T02:30:00.000Z'],
])('in Berlin, %s is %s', (text, moment) => {
  vi.stubEnv('TZ', 'Europe/Berlin');
  onTestFinished(() => void vi.unstubAllEnvs());
  expect(new Date(parseTime(text)).toISOString()).toBe(moment);
});

test.each([
  ['localhost:8770', 'http://localhost:8770'],
  ['[::1]:8770/', 'http://[::1]:8770'],
  ['HTTPS://node-1:8770/v1/', 'https://node-1:8770'],
  ['http://node-1:8770/#/work', 'http://node-1:8770'],
  ['http://proxy/quorate/', 'http://proxy/quorate'],
])('the address %s is %s', (text, address) => {
  expect(readAddress(text)).toBe(address);
});

test('an option for a list may be repeated', async () => {
  await ask('work add twice --not-on a --not-on b,c');
  expect((await ask('work show twice')).out).toMatch(/^not on +a, b, c$/m);
});

test.each([
  ['work add --memory', '64', 'write 64MiB or 64GiB'],
  ['work add --cpus', '0.0001', 'a number of CPUs'],
  ['work add --gpu', '8', 'one GPU model'],
  ['work add --gpu', 'H100,A100', 'one GPU model'],
  ['work add --not-before', '2030-02-31', 'no such day'],
  ['work add --config', '{"a": "caf\uFFFD"}', 'not UTF-8'],
  ['work list --limit', '0', 'from 1 to'],
  ['log dump --from', '', 'It is empty'],
  ['work show', '', 'It is empty'],
  ['worker no-such-program --slots', '0', 'from 1 to'],
  ['worker no-such-program --grace', '30d', 'up to 24d'],
  ['restore backup --data-dir new --node-id', 'a b', 'not a name'],
  ['log stat --data-dir', '~/no-such-log', join(homedir(), 'no-such-log')],
])('%s "%s" is refused', async (line, value, cause) => {
  expect(await ask(line, value)).toMatchObject({ exit: 2, err: expect.stringContaining(cause) });
});

test('the log commands read QUORATE_DATA_DIR as a node does', async () => {
  const { err } = await quorate(['log', 'stat'], { QUORATE_DATA_DIR: '"~/no-such-log" # data' });
  expect(err).toContain(`no log in ${join(homedir(), 'no-such-log')};`);
});

test('the refusal of a filter repeats its value', async () => {
  expect((await ask('work list --queue a,b')).err).toContain('/query/queue is "a,b": ');
});

test('a password or a token is not repeated in its refusal', async () => {
  for (const words of [
    ['--url', url.replace('//', '//ana:hunter2@')],
    ['--token', 'Bearer hunter2'],
  ])
    expect(await ask('locks list', ...words)).toMatchObject({
      exit: 2,
      err: expect.not.stringContaining('hunter2'),
    });
});

test('a secret in another encoding is refused', async () => {
  const file = join(await temporaryDirectory(), 'secret');
  await writeFile(file, Buffer.from('sixteen caf\u00E9s or more', 'latin1'));
  const { err } = await ask('webhooks put h http://127.0.0.1/ --secret-file', file);
  expect(err).toContain('--secret-file is not UTF-8');
});
