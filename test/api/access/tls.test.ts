/** A whole node that serves HTTPS, and clients that know its authority. */
import { once } from 'node:events';
import { copyFile, mkdtemp, readFile, rm } from 'node:fs/promises';
import { type IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { connect } from 'node:tls';
import { pino } from 'pino';
import { expect, onTestFinished, test } from 'vitest';
import { WebSocket } from 'ws';
import { loadConfig } from '../../../src/config/config.ts';
import { Node } from '../../../src/node/node.ts';
import { quorate } from '../../cli/command.ts';
import { until } from '../../support/condition.ts';

const FILES = join(import.meta.dirname, '../../support/certificates');

/** Copies the certificate of a name, and its key, to where the node finds them. */
async function certify(directory: string, name: string): Promise<void> {
  for (const kind of ['crt', 'key'])
    await copyFile(join(FILES, `${name}.${kind}`), join(directory, `http.${kind}`));
}

async function start(): Promise<{ readonly url: string; readonly directory: string }> {
  const directory = await mkdtemp(join(tmpdir(), 'quorate-https-'));
  await certify(directory, 'a');
  const flags = {
    DATA_DIR: join(directory, 'data'),
    P2P_PORT: '0',
    HTTP_TLS_CERT: join(directory, 'http.crt'),
    HTTP_TLS_KEY: join(directory, 'http.key'),
  };
  const loaded = loadConfig({ env: {}, flags });
  if (loaded.kind === 'faults') throw new Error(JSON.stringify(loaded.faults));
  const node = await Node.start(loaded.config, pino({ level: 'silent' }));
  onTestFinished(async () => {
    await node.stop();
    await rm(directory, { recursive: true, maxRetries: 5 });
  });
  return { url: node.url, directory };
}

test('quorate probe finds the port and the scheme of the node in its settings', async () => {
  const { url, directory } = await start();
  const plain = { QUORATE_P2P_PORT: new URL(url).port };
  const env = {
    ...plain,
    QUORATE_HTTP_TLS_CERT: join(directory, 'http.crt'),
    QUORATE_HTTP_TLS_KEY: join(directory, 'http.key'),
  };
  expect(await quorate(['probe'], env)).toMatchObject({ exit: 0, out: `${url} is ready\n` });
  const chosen = ['probe', 'live', '--p2p-port', '0', '--data-dir', join(directory, 'data')];
  expect(await quorate(chosen, env)).toMatchObject({ exit: 0, out: `${url} is live\n` });
  expect(await quorate(['probe'], plain)).toMatchObject({
    exit: 3,
    err: expect.stringContaining('give this command the settings of the node'),
  });
});

test('requests and websockets are encrypted; plain HTTP gets no answer', async () => {
  const { url } = await start();
  expect(url).toMatch(/^https:/);
  const ca = await readFile(join(FILES, 'ca.crt'));
  const trust = { ca, servername: 'a' };
  const asked = request(`${url}/health`, { ...trust, agent: false }).end();
  const [response] = (await once(asked, 'response')) as [IncomingMessage];
  expect(JSON.parse(await text(response))).toMatchObject({ status: 'ok' });
  const socket = new WebSocket(`${url.replace('https', 'wss')}/v1/stream?after=0`, trust);
  const [message] = (await once(socket, 'message')) as [Buffer];
  expect(JSON.parse(message.toString())).toMatchObject({ kind: 'subscribed' });
  socket.close();
  await expect(fetch(`${url.replace('https', 'http')}/health`)).rejects.toThrow('fetch failed');
});

/** The name in the certificate that a node shows. */
async function shownBy(url: string): Promise<unknown> {
  const { hostname, port } = new URL(url);
  const socket = connect({ host: hostname, port: Number(port), rejectUnauthorized: false });
  await once(socket, 'secureConnect');
  const { CN } = socket.getPeerCertificate().subject;
  socket.destroy();
  return CN;
}

test('a renewed certificate is used without a restart', async () => {
  const { url, directory } = await start();
  expect(await shownBy(url)).toBe('a');
  await certify(directory, 'b');
  await until('the new one is shown', async () => (await shownBy(url)) === 'b');
});
