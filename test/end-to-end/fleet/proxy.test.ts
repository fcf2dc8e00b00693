/** The built command behind a proxy. Nothing listens at the addresses that it is given: only the proxy leads on. */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { readFile, writeFile } from 'node:fs/promises';
import { type AddressInfo, connect as connectTcp } from 'node:net';
import { join } from 'node:path';
import { createServer } from 'node:tls';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import { until } from '../../support/condition.ts';
import { ChildUnderTest } from '../../support/faults/processes.ts';
import { temporaryFolder } from '../../support/folder.ts';
import { startProxy } from '../../support/forward-proxy.ts';
import { freePorts } from '../../support/processes/free-ports.ts';
import { startNode } from '../../support/processes/fixtures.ts';
import { PROGRAM } from '../../support/processes/quorate-command.ts';
import { KEY, Receiver, SECRET } from '../../webhooks/receiver.ts';

const credentials = 'ann:s3cret';
const portOf = ({ url }: { readonly url: string }) => Number(new URL(url).port);

/** Makes a certificate for 127.0.0.1. `secured` opens a TLS port that leads to a plain one. */
async function makeAuthority(folder: string) {
  const [keyFile, certFile] = [join(folder, 'key.pem'), join(folder, 'cert.pem')];
  const words =
    'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=test -addext subjectAltName=IP:127.0.0.1';
  await promisify(execFile)('openssl', [...words.split(' '), '-keyout', keyFile, '-out', certFile]);
  const [key, cert] = await Promise.all([readFile(keyFile), readFile(certFile)]);
  const secured = async (port: number): Promise<number> => {
    const server = createServer({ key, cert }, (outer) => {
      const inner = connectTcp(port, '127.0.0.1').on('error', () => outer.destroy());
      outer.on('error', () => inner.destroy());
      outer.pipe(inner).pipe(outer);
    });
    onTestFinished(() => void server.close());
    await once(server.listen(0, '127.0.0.1'), 'listening');
    return (server.address() as AddressInfo).port;
  };
  return { certFile, secured };
}

async function launch(words: readonly string[], variables: Record<string, string>) {
  const folder = await temporaryFolder();
  const outputFile = join(folder, 'output');
  const env = { NODE_USE_ENV_PROXY: '1', XDG_STATE_HOME: folder, ...variables };
  const child = new ChildUnderTest({
    program: process.execPath,
    words: [PROGRAM, ...words],
    env,
    outputFile,
  });
  onTestFinished(async () => void (await child.kill()));
  await child.start();
  return { child, output: () => readFile(outputFile, 'utf8') };
}

async function run(words: readonly string[], variables: Record<string, string>) {
  const { child, output } = await launch(words, variables);
  return { ...(await child.ended()), output: await output() };
}

test('command line and worker reach an HTTPS node through an HTTPS proxy', async () => {
  const folder = await temporaryFolder();
  const { certFile, secured } = await makeAuthority(folder);
  const node = await startNode({ directory: join(folder, 'data') });
  const proxy = await startProxy(await secured(portOf(node)), { credentials });
  const [closed] = await freePorts(1);
  const env = {
    QUORATE_URL: `https://127.0.0.1:${closed}`,
    https_proxy: `https://${credentials}@127.0.0.1:${await secured(proxy.port)}`,
    NODE_EXTRA_CA_CERTS: certFile,
  };
  const worker = await launch(['worker', '--as', 'w', '--', 'true'], env);
  await until('the websocket opens', async () => /connected.*:\d+\n/.test(await worker.output()));
  expect(await run(['work', 'add', 'one'], env)).toMatchObject({ code: 0 });
  const { work } = connect(node.url);
  await until('the item is done', async () => (await work.get('one'))?.status === 'completed');
  expect(await worker.child.stop()).toMatchObject({ code: 0 });

  const otherName = await run(['work', 'list', '--url', `https://127.0.0.2:${closed}`], env);
  expect(otherName.output).toContain('ERR_TLS_CERT_ALTNAME_INVALID');
});

test('a proxy that is down is named, and is ignored for exempt hosts or unless enabled', async () => {
  const directory = await temporaryFolder();
  const node = await startNode({ directory });
  const proxy = `127.0.0.1:${(await freePorts(1))[0]}`;
  const env = { QUORATE_URL: node.url, HTTP_PROXY: `http://${credentials}@${proxy}` };
  const named = `the proxy http://${proxy} in HTTP_PROXY cannot be used (ECONNREFUSED)`;
  const { output } = await run(['work', 'add', 'one'], env);
  expect(output).toContain(named);
  expect(output).not.toMatch(/s3cret|may have been applied/);
  const worker = await launch(['worker', '--', 'true'], env);
  await until('the worker names the proxy', async () => (await worker.output()).includes(named));
  await worker.child.kill();

  for (const more of [{ no_proxy: '127.0.0.1-127.0.0.9' }, { NODE_USE_ENV_PROXY: '' }])
    expect(await run(['work', 'list'], { ...env, ...more })).toMatchObject({ code: 0 });
  const second = await run(['start', '--node-id', 'node-1', '--data-dir', directory], env);
  expect(second.output).toContain(node.url);
});

test('a node delivers a webhook over HTTPS through a proxy', async () => {
  const folder = await temporaryFolder();
  const { certFile, secured } = await makeAuthority(folder);
  const receiver = await Receiver.up();
  const proxy = await startProxy(await secured(receiver.port), { credentials });
  const node = await startNode({
    directory: join(folder, 'data'),
    settings: { WEBHOOK_KEY: KEY, WEBHOOK_ALLOW: '127.0.0.1' },
    under: [
      'env',
      'NODE_USE_ENV_PROXY=1',
      `HTTPS_PROXY=http://${credentials}@${proxy.host}`,
      `NODE_EXTRA_CA_CERTS=${certFile}`,
    ],
  });
  const target = `127.0.0.1:${(await freePorts(1))[0]}`;
  const secretFile = join(folder, 'secret');
  await writeFile(secretFile, SECRET);
  const put = ['put', 'h', `https://${target}/`, '--secret-file', secretFile];
  for (const words of [put, ['test', 'h']])
    expect(await run(['webhooks', ...words], { QUORATE_URL: node.url })).toMatchObject({ code: 0 });
  await receiver.gets('test');
  expect(new Set(proxy.asked)).toEqual(new Set([`CONNECT ${target}`]));
});
