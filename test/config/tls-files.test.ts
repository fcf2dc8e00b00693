import { createPrivateKey, X509Certificate } from 'node:crypto';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { readHttpTls, readTls, TlsFileError } from '../../src/config/tls-files.ts';

const FILES = join(import.meta.dirname, '../support/certificates');
const OF_A = {
  key: join(FILES, 'a.key'),
  cert: join(FILES, 'a.crt'),
  ca: join(FILES, 'ca.crt'),
};

async function fileOf(text: string | Buffer): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'quorate-tls-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  const file = join(directory, 'file.pem');
  await writeFile(file, text);
  return file;
}

test('key, certificate and authority are read as they are', async () => {
  const texts = await readTls(OF_A, 'a');
  expect(texts.key).toContain('PRIVATE KEY');
  for (const text of [texts.cert, texts.ca]) expect(text).toContain('BEGIN CERTIFICATE');
});

test.each([
  ['CLUSTER_TLS_KEY', 'key'],
  ['CLUSTER_TLS_CERT', 'cert'],
  ['CLUSTER_TLS_CA', 'ca'],
] as const)('a file that is not there is named by its setting: %s', async (setting, part) => {
  const reading = readTls({ ...OF_A, [part]: '/nowhere/file.pem' }, 'a');
  await expect(reading).rejects.toThrow(
    new RegExp(`^${setting} /nowhere/file.pem cannot be read: ENOENT`),
  );
  await expect(reading).rejects.toBeInstanceOf(TlsFileError);
});

test.each([
  ['CLUSTER_TLS_KEY', 'key'],
  ['CLUSTER_TLS_CERT', 'cert'],
  ['CLUSTER_TLS_CA', 'ca'],
] as const)(
  'a file that holds something else is named by its setting: %s',
  async (setting, part) => {
    const file = await fileOf('nothing of the kind');
    await expect(readTls({ ...OF_A, [part]: file }, 'a')).rejects.toThrow(
      `${setting} ${file} is not usable: `,
    );
  },
);

test('a key that does not belong to the certificate is told', async () => {
  const key = join(FILES, 'b.key');
  await expect(readTls({ ...OF_A, key }, 'a')).rejects.toThrow(
    `CLUSTER_TLS_KEY ${key} is not usable`,
  );
});

test('a certificate that names another node is told at the start, not by every peer', async () => {
  await expect(readTls(OF_A, 'b')).rejects.toThrow(`${OF_A.cert} does not name node b`);
});

describe('for clients', () => {
  const OWN = { key: OF_A.key, cert: OF_A.cert };

  test('the certificate says under which names the node is reached', async () => {
    expect((await readHttpTls(OWN)).names).toEqual(['a']);
  });

  /** Each mistake that people make with these files, and the words that lead out of it. */
  const MISTAKES: readonly (readonly [
    string,
    () => Promise<{ readonly part: 'key' | 'cert'; readonly content: string | Buffer }>,
    RegExp,
  ])[] = [
    [
      'a key with a passphrase',
      async () => {
        const key = createPrivateKey(await readFile(OF_A.key));
        const locked = { cipher: 'aes-256-cbc', passphrase: 'p' } as const;
        return { part: 'key', content: key.export({ type: 'pkcs8', format: 'pem', ...locked }) };
      },
      /^HTTP_TLS_KEY .* has a passphrase.*openssl pkey -in/,
    ],
    [
      'a key in DER',
      async () => {
        const key = createPrivateKey(await readFile(OF_A.key));
        return { part: 'key', content: key.export({ type: 'pkcs8', format: 'der' }) };
      },
      /^HTTP_TLS_KEY .* is DER, not PEM.*openssl pkey -inform DER/,
    ],
    [
      'a certificate in DER',
      async () => {
        const { raw } = new X509Certificate(await readFile(OF_A.cert));
        return { part: 'cert', content: raw };
      },
      /^HTTP_TLS_CERT .* is DER, not PEM.*openssl x509 -inform DER/,
    ],
    [
      'a key in place of the certificate',
      async () => ({ part: 'cert', content: await readFile(OF_A.key) }),
      /^HTTP_TLS_CERT .* holds a private key; were the two files swapped/,
    ],
    [
      'the key of another certificate',
      async () => ({ part: 'key', content: await readFile(join(FILES, 'b.key')) }),
      /^HTTP_TLS_KEY .* does not match the certificate/,
    ],
    [
      'a damaged certificate',
      async () => {
        const text = await readFile(OF_A.cert, 'utf8');
        return { part: 'cert', content: text.replace(/\n[^-]{40}/, '\n') };
      },
      /^HTTP_TLS_CERT .* is not usable/,
    ],
  ];

  test.each(MISTAKES)('%s is named, with the remedy', async (_what, make, expected) => {
    const { part, content } = await make();
    const reading = readHttpTls({ ...OWN, [part]: await fileOf(content) });
    await expect(reading).rejects.toThrow(expected);
  });
});
