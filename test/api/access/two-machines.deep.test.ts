/** A node and its clients on machines of their own, set up as `docs/access.md` says: tokens, and HTTPS between them. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { until } from '../../support/condition.ts';
import { temporaryFolder } from '../../support/folder.ts';
import { launchNode } from '../../support/processes/fixtures.ts';
import { lacks } from '../../support/processes/machine-permits.ts';
import { tool } from '../../support/processes/tool.ts';
import { NetworkNamespaces } from '../../support/faults/namespaces.ts';
import { ChildUnderTest } from '../../support/faults/processes.ts';

const MAIN = join(import.meta.dirname, '../../../dist/cli/main.js');
const PORT = 8770;

interface Token {
  readonly token: string;
  readonly entry: object;
}

async function newToken(actor: string, role: string): Promise<Token> {
  const words = ['token', 'new', '--actor', actor, '--role', role, '-o', 'json'];
  return JSON.parse(await tool(process.execPath, MAIN, ...words)) as Token;
}

/** A certificate that vouches for itself, for one address. */
async function certificate(
  folder: string,
  address: string,
): Promise<{ cert: string; key: string }> {
  const [cert, key] = [join(folder, 'http.crt'), join(folder, 'http.key')];
  const kind = ['-x509', '-newkey', 'rsa:2048', '-nodes', '-days', '2', '-subj', '/CN=quorate'];
  const names = ['-addext', `subjectAltName=IP:${address}`];
  await tool('openssl', 'req', ...kind, ...names, '-keyout', key, '-out', cert);
  return { cert, key };
}

interface Said {
  readonly isDone: boolean;
  readonly text: string;
}

/** Runs Node with these words on the client's machine. */
async function onClient(
  network: NetworkNamespaces,
  env: Readonly<Record<string, string>>,
  ...words: readonly string[]
): Promise<Said> {
  const variables = Object.entries(env).map(([name, value]) => `${name}=${value}`);
  const [program, ...under] = network.under('client');
  try {
    const all = [...under, 'env', ...variables, process.execPath, ...words];
    return { isDone: true, text: await tool(String(program), ...all) };
  } catch (error) {
    return { isDone: false, text: (error as Error).message };
  }
}

test.skipIf(lacks('network namespaces'))(
  'a client and a worker on another machine work over HTTPS with their token, and only read without one',
  async () => {
    const folder = await temporaryFolder();
    const network = await NetworkNamespaces.create(['node', 'client']);
    onTestFinished(() => network.remove());
    const address = network.address('node');
    const { cert, key } = await certificate(folder, address);
    const [worker, reader] = [await newToken('gpu-7', 'worker'), await newToken('ann', 'reader')];
    const tokens = join(folder, 'tokens.json');
    await writeFile(tokens, JSON.stringify([worker.entry, reader.entry]));
    const node = launchNode({
      directory: join(folder, 'data'),
      under: network.under('node'),
      settings: {
        HOST: address,
        P2P_PORT: String(PORT),
        AUTH_TOKENS_FILE: tokens,
        HTTP_TLS_CERT: cert,
        HTTP_TLS_KEY: key,
        HTTP_ANONYMOUS: 'reader',
      },
    });
    const url = `https://${address}:${PORT}`;
    const trusting = { NODE_EXTRA_CA_CERTS: cert, QUORATE_URL: url };
    const ask = (path: string, method = 'GET'): Promise<Said> =>
      onClient(
        network,
        trusting,
        '-e',
        `fetch('${url}${path}', { method: '${method}' }).then(({ status }) => console.log(status))`,
      );
    await until('the node answers', async () => (await ask('/readyz')).text === '200');
    expect((await ask('/status')).text).toBe('200');
    expect((await ask('/v1/work', 'POST')).text).toBe('401');
    const add = [MAIN, 'work', 'add', 'from-afar'];
    const added = await onClient(network, { ...trusting, QUORATE_TOKEN: worker.token }, ...add);
    expect(added).toMatchObject({ isDone: true });
    const asWorker = new ChildUnderTest({
      program: process.execPath,
      words: [MAIN, 'worker', '--as', 'gpu-7', '--', 'echo', '{"from":"afar"}'],
      under: network.under('client'),
      env: { ...trusting, QUORATE_TOKEN: worker.token },
      outputFile: join(folder, 'worker.log'),
    });
    onTestFinished(async () => void (await asWorker.kill()));
    await asWorker.start();
    await until('the worker has done it', async () => {
      const { text } = await onClient(network, trusting, MAIN, 'work', 'show', 'from-afar');
      return text.includes('"from":"afar"') && text.includes('gpu-7');
    });
    expect(await asWorker.stop()).toEqual({ code: 0, signal: null });
    const refused = await onClient(network, { ...trusting, QUORATE_TOKEN: reader.token }, ...add);
    expect(refused).toMatchObject({ isDone: false, text: expect.stringContaining('worker') });
    const distrusting = await onClient(network, { QUORATE_URL: url }, MAIN, 'status');
    expect(distrusting.isDone).toBe(false);
    expect(await node.stop()).toEqual({ code: 0, signal: null });
  },
);
