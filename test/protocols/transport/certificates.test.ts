import { cp, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { readTls } from '../../../src/config/tls-files.ts';
import { Certificates, type TlsSource } from '../../../src/protocols/transport/certificates.ts';
import { until } from '../../support/condition.ts';
import { VirtualClock } from '../../support/virtual-clock.ts';
import { CERTIFICATES, certified, identityOf } from './certified.ts';
import { stopNodesAfterEach, TalkingNode } from '../../support/protocols/node.ts';

stopNodesAfterEach();

const MINUTE_MS = 60_000;
const DAY_MS = 86_400_000;

/** The files of node b, as an operator replaces them. */
class Files {
  readonly renewals: string[] = [];
  readonly #directory: string;

  private constructor(directory: string) {
    this.#directory = directory;
  }

  static async with(name: string): Promise<Files> {
    const directory = await mkdtemp(join(tmpdir(), 'quorate-certificates-'));
    onTestFinished(() => rm(directory, { recursive: true }));
    const files = new Files(directory);
    for (const kind of ['key', 'crt'] as const) await files.replace(kind, name);
    await cp(join(CERTIFICATES, 'ca.crt'), join(directory, 'ca.crt'));
    return files;
  }

  async replace(kind: 'key' | 'crt', name: string): Promise<void> {
    await cp(join(CERTIFICATES, `${name}.${kind}`), join(this.#directory, `b.${kind}`));
  }

  get source(): TlsSource {
    const [key, cert, ca] = ['b.key', 'b.crt', 'ca.crt'].map((file) => join(this.#directory, file));
    return {
      read: () => readTls({ key: key!, cert: cert!, ca: ca! }, 'b'),
      renewed: (validTo) => this.renewals.push(validTo),
    };
  }
}

test.each(['is dialled', 'dials'])(
  'certificates that are replaced on the disk are in use within a minute, where the node %s, and half of them is kept out',
  async (role) => {
    const files = await Files.with('foreign');
    const clock = new VirtualClock();
    const a = await TalkingNode.start('a', certified('a'));
    const b = await TalkingNode.start('b', { secret: undefined, clock, tls: files.source });
    if (role === 'dials') b.network.connect([a.peer]);
    else a.network.connect([b.peer]);
    await until('it is refused', async () => {
      await clock.advance(100);
      return a.errors.some((line) => line.includes('wrong-certificate'));
    });

    await files.replace('key', 'b');
    await clock.advance(MINUTE_MS);
    const keptOut = /the certificate in use stays, .*: CLUSTER_TLS_KEY .* is not usable/;
    await until('it says so', () => b.errors.some((line) => keptOut.test(line)));
    expect([files.renewals, a.ups]).toEqual([[], []]);

    await files.replace('crt', 'b');
    await until('they are taken', async () => {
      await clock.advance(MINUTE_MS);
      return files.renewals.length > 0;
    });
    expect(files.renewals).toEqual(['2126-10-27T13:39:39.000Z']);
    await until('the link is up', async () => {
      await clock.advance(100);
      return a.linkTo('b') === 'up' && b.linkTo('a') === 'up';
    });
    expect(await a.ask('b', 'renewed?')).toBe('a asked renewed?');
  },
);

test('a certificate that expires is told of once a day, from fourteen days before', async () => {
  const clock = new VirtualClock(Date.parse('2126-10-12T14:00:00Z'));
  const said: string[] = [];
  const identity = identityOf('a', 'ca');
  const certificates = await Certificates.read({
    source: { read: async () => identity, renewed: () => undefined },
    clock,
    tell: (error) => said.push(error.message),
  });
  certificates.watch(() => undefined);
  await clock.advance(DAY_MS - 30 * MINUTE_MS);
  expect(said).toEqual([]);
  await clock.advance(30 * MINUTE_MS);
  const lines = ['CLUSTER_TLS_CERT', 'CLUSTER_TLS_CA'].map((setting) =>
    expect.stringMatching(
      `^${setting} is valid until 2126-10-27T13:39:39.000Z, .*: replace its file and that of its key`,
    ),
  );
  expect(said).toEqual(lines);
  await clock.advance(DAY_MS);
  expect(said).toEqual([...lines, ...lines]);
  certificates.stop();
  expect(clock.waiting).toBe(0);
});
