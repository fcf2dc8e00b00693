/**
 * The gRPC client against a real etcd: members that fail, certificates, passwords, and `quorate etcd check`.
 *
 * A call has a deadline of two seconds, and a token here lasts one. On a busy machine any call can miss them, so each
 * result is polled for.
 */
import { writeFile } from 'node:fs/promises';
import { setTimeout as pause } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import {
  type EtcdError,
  type EtcdStore,
  withPrefix,
} from '../../../src/protocols/etcd/etcd-store.ts';
import { until } from '../../support/condition.ts';
import { issueCertificates } from '../../support/etcd/certificates.ts';
import { connectWith, flagsOf, type Settings } from '../../support/etcd/connect.ts';
import { RealEtcd } from '../../support/etcd/real-etcd.ts';
import { startSecured } from '../../support/etcd/secured-etcd.ts';
import { HELD, Link } from '../../support/faults/proxy.ts';
import { freePorts } from '../../support/processes/free-ports.ts';
import { quorate } from '../../support/processes/quorate-command.ts';

const KEY = '/quorate/key';

function put(store: EtcdStore, key = KEY, value: Uint8Array = Buffer.from('value')) {
  return store.txn({ conditions: [], success: [{ kind: 'put', key, value }], failure: [] });
}

function untilWritten(store: EtcdStore): Promise<unknown> {
  return until('a write succeeds', () => put(store).catch(() => false), 60_000);
}

/** Resolves once a watch is established. */
function watchUntilEnded(store: EtcdStore): Promise<{ readonly ended: Promise<EtcdError> }> {
  return until('a watch starts', () => tryWatch(store).catch(() => undefined));
}

function memberInUse(store: EtcdStore): Promise<string> {
  const ask = () => store.status().then(({ endpoint }) => endpoint);
  return until('a member answers', () => ask().catch(() => undefined));
}

function tryWatch(store: EtcdStore): Promise<{ readonly ended: Promise<EtcdError> }> {
  return new Promise((resolve, reject) => {
    const ended = new Promise<EtcdError>((end) => {
      const started = (): void => resolve({ ended });
      store.watch(withPrefix('/quorate/'), { started, changed: () => undefined, ended: end });
    });
    void ended.then(reject);
  });
}

function refusalOf(settings: Settings): Promise<string> {
  return connectWith(settings, 0).then(
    () => 'the connection was accepted',
    ({ kind, message }: EtcdError) => `${kind}: ${message}`,
  );
}

async function expectRefusal(settings: Settings, message: string | RegExp): Promise<void> {
  await expect.poll(() => refusalOf(settings)).toMatch(message);
}

async function expectCheck(settings: Settings, code: number, lines: readonly RegExp[]) {
  const check = async (): Promise<void> => {
    const ended = await quorate('etcd', 'check', ...flagsOf(settings));
    for (const line of lines) expect(ended.stdout).toMatch(line);
    expect(ended.code, ended.stdout + ended.stderr).toBe(code);
  };
  await vi.waitFor(check, 60_000);
}

async function unusedEndpoint(): Promise<string> {
  return `127.0.0.1:${(await freePorts(1))[0]}`;
}

test('the client leaves a frozen member, and reports a lost majority', async () => {
  const etcd = await RealEtcd.start({ members: 3 });
  const leader = await etcd.leader();
  const [first, last] = etcd.members.filter((member) => member !== leader);
  const order = [first!, leader, last!].map(({ endpoint }) => endpoint);
  const store = await connectWith({ ETCD_ENDPOINTS: order.join(',') });

  const onFrozen = await watchUntilEnded(store);
  const endpoint = await memberInUse(store);
  const frozen = etcd.members.find((member) => member.endpoint === endpoint)!;
  await frozen.process.freeze();
  await expect(put(store)).rejects.toThrow(`${endpoint} did not answer in time`);
  expect((await onFrozen.ended).kind).toBe('unavailable');
  await untilWritten(store);

  await frozen.process.kill();
  const inUse = await memberInUse(store);
  const alone = await connectWith({ ETCD_ENDPOINTS: inUse });
  const withoutMajority = await watchUntilEnded(alone);
  const other = etcd.members.find((one) => ![endpoint, inUse].includes(one.endpoint));
  await other!.process.kill();
  expect((await withoutMajority.ended).message).toContain('a majority of its members must run');

  await etcd.resume();
  await untilWritten(store);
});

test('the client ignores a proxy in the environment, and replaces a silent connection', async () => {
  const etcd = await RealEtcd.start();
  const link = await Link.open({ host: '127.0.0.1', port: etcd.members[0]!.port });
  onTestFinished(() => link.close());
  vi.stubEnv('grpc_proxy', `http://${await unusedEndpoint()}`);
  vi.stubEnv('no_grpc_proxy', 'none.invalid');
  onTestFinished(() => void vi.unstubAllEnvs());
  const store = await connectWith({ ETCD_ENDPOINTS: `127.0.0.1:${link.port}` });

  link.connections[0]!.set('back', HELD);
  await expect(put(store)).rejects.toMatchObject({ kind: 'unavailable' });
  await expect.poll(() => etcd.ctl('get', KEY)).toContain('value');
  await untilWritten(store);
});

test('a wrong address is named, and members of two clusters are refused', async () => {
  const [one, other] = await Promise.all([RealEtcd.start(), RealEtcd.start()]);
  const unused = await unusedEndpoint();
  await expectRefusal(
    { ETCD_ENDPOINTS: unused },
    `unavailable: etcd at ${unused} refuses the connection; start etcd, or correct ETCD_ENDPOINTS`,
  );
  await expectRefusal({ ETCD_ENDPOINTS: `https://${one.endpoints}` }, 'does not answer with TLS');
  await expectRefusal(
    { ETCD_ENDPOINTS: `${one.endpoints},${other.endpoints}` },
    /^denied: .* belong to different etcd clusters/,
  );

  const partly = { ETCD_ENDPOINTS: `${unused},${one.endpoints}` };
  await untilWritten(await connectWith(partly));
  await expectCheck(partly, 1, [/^✗ .*refuses the connection.*\n✓ .*answers; version 3\./]);
});

test('certificates and passwords work, and each wrong one is named', async () => {
  const { etcd, tls, login } = await startSecured();
  const right = { ...tls, ...login };
  const foreign = await issueCertificates('stranger');
  const wrong: readonly (readonly [Settings, RegExp])[] = [
    [{ ETCD_ENDPOINTS: etcd.endpoints }, /whether it needs https:/],
    [{ ...right, ETCD_TLS_CA: foreign.ca }, /^denied: .* set ETCD_TLS_CA/],
    [{ ETCD_ENDPOINTS: etcd.endpoints, ETCD_TLS_CA: tls['ETCD_TLS_CA']! }, /ETCD_TLS_CERT/],
    [{ ...right, ETCD_TLS_CERT: foreign.cert, ETCD_TLS_KEY: foreign.key }, /ETCD_TLS_CERT/],
    [{ ...right, ETCD_TLS_KEY: foreign.key }, /ETCD_TLS_KEY .* does not match the certificate/],
    [{ ...right, ETCD_ENDPOINTS: `localhost:${etcd.members[0]!.port}` }, /for another name/],
    [{ ...right, ETCD_USER: 'nobody' }, /^denied: .* refuses the user or the password/],
    [{ ...right, ETCD_PREFIX: '/read-only/' }, /^denied: .* denies permission/],
  ];
  for (const [settings, message] of wrong) await expectRefusal(settings, message);
  await expectCheck(right, 0, []);

  const store = await connectWith(right);
  await expect.poll(() => put(store, '/other').catch(({ kind }: EtcdError) => kind)).toBe('denied');
  // A token expires after a second without use, and etcd looks for such tokens once a second.
  await pause(2_500);
  await watchUntilEnded(store);
  await untilWritten(store);

  await writeFile(login['ETCD_PASSWORD_FILE']!, 'another password');
  await etcd.ctl('user', 'delete', 'quorate');
  await etcd.ctl('user', 'add', 'quorate:another password');
  await etcd.ctl('user', 'grant-role', 'quorate', 'quorate');
  await untilWritten(store);
});

test('the check finds a low request limit, an alarm and a lack of space', async () => {
  const flags = ['--max-request-bytes=600000', '--quota-backend-bytes=2000000'];
  const settings = { ETCD_ENDPOINTS: (await RealEtcd.start({ flags })).endpoints };
  const store = await connectWith(settings);
  const fill = () => put(store, KEY, Buffer.alloc(500_000)).then(() => false);
  await until('etcd is full', () => fill().catch(({ kind }: EtcdError) => kind === 'no_space'));

  await expectCheck({ ...settings, ETCD_QUOTA: '2MB' }, 1, [
    /✗ +rights .* is out of space/,
    /✗ +request size .* --max-request-bytes/,
    /✗ +alarms .*NOSPACE/,
    /✗ +space .* nodes refuse new work/,
    /compaction .* must run with --auto-compaction-retention/,
  ]);
});
