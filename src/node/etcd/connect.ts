/** Connects to etcd at the start of a node, so that a wrong address, certificate or password is named at once. */
import { setTimeout as pause } from 'node:timers/promises';
import type { Logger } from 'pino';
import { realClock } from '../../base/real-clock.ts';
import type { Milliseconds } from '../../base/time.ts';
import type { EtcdConfig, EtcdLogin } from '../../config/etcd.ts';
import { readEtcdPassword, readEtcdTls } from '../../config/tls-files.ts';
import { EtcdError, type EtcdStore, withPrefix } from '../../protocols/etcd/etcd-store.ts';
import { CALL_MS, GrpcStore } from './grpc-store.ts';
import { type Access, Member } from './member.ts';
import { RPC } from './rpc.ts';

/** How long a node waits for etcd, which may be starting at the same time. */
const PATIENCE_MS: Milliseconds = 10_000;
const RETRY_MS: Milliseconds = 250;

/** The result of trying one member. */
export interface Probe {
  readonly member: Member;
  /** The id of the member's etcd cluster, or undefined after an error. */
  readonly clusterId?: string;
  readonly error?: EtcdError;
}

/**
 * Returns a store once a member has answered. Logs a warning for each member that has not.
 *
 * @throws SettingFileError if a file is unusable.
 * @throws EtcdError `denied` if the settings are wrong, and `unavailable` if no member answers in time.
 */
export async function connectEtcd(
  config: EtcdConfig,
  logger: Pick<Logger, 'warn'>,
  patience = PATIENCE_MS,
): Promise<EtcdStore> {
  const members = await openMembers(config);
  try {
    const probes = await probeUntilDecided(members, config.prefix, logger, patience);
    const store = storeOf(probes);
    warnOfErrors(probes, logger, 'etcd_member_unusable');
    return store;
  } catch (error) {
    for (const member of members) member.close();
    throw error;
  }
}

/** Reads the files. The members connect at their first call. */
export async function openMembers(config: EtcdConfig): Promise<readonly Member[]> {
  const access: Access = {
    tls: config.tls && (await readEtcdTls(config.tls)),
    login: config.login && (await loginOf(config.login)),
    clock: realClock,
  };
  return config.endpoints.map((endpoint) => new Member(endpoint, access));
}

async function loginOf({ user, passwordFile }: EtcdLogin): Promise<Access['login']> {
  const password = (): Promise<string> => readEtcdPassword(passwordFile);
  await password();
  return { user, password };
}

/** Tries the rights to read and to write the prefix. The engine has no key of the name that is deleted. */
export async function probe(member: Member, prefix: string): Promise<Probe> {
  try {
    const { header } = await member.call(RPC.range, { ...withPrefix(prefix), limit: 1 }, CALL_MS);
    const deletion = { success: [{ delete: { key: `${prefix}check` } }] };
    await member.call(RPC.txn, deletion, CALL_MS).catch(ignoreLackOfSpace);
    return { member, clusterId: header.clusterId };
  } catch (error) {
    return { member, error: error as EtcdError };
  }
}

/** A full etcd 3.4.16 refuses even deletions. That is no wrong setting, and the node reports it once it runs. */
function ignoreLackOfSpace(error: EtcdError): void {
  if (error.kind !== 'no_space') throw error;
}

async function probeUntilDecided(
  members: readonly Member[],
  prefix: string,
  logger: Pick<Logger, 'warn'>,
  patience: Milliseconds,
): Promise<readonly Probe[]> {
  const deadline = realClock.monotonic() + patience;
  const probeAll = () => Promise.all(members.map((member) => probe(member, prefix)));
  let probes = await probeAll();
  if (probes.every(isUnavailable)) warnOfErrors(probes, logger, 'waiting_for_etcd');
  while (probes.every(isUnavailable) && realClock.monotonic() < deadline) {
    await pause(RETRY_MS);
    probes = await probeAll();
  }
  return probes;
}

function isUnavailable({ error }: Probe): boolean {
  return error?.kind === 'unavailable';
}

function warnOfErrors(probes: readonly Probe[], logger: Pick<Logger, 'warn'>, event: string): void {
  for (const problem of problemsOf(probes)) logger.warn({ problem }, event);
}

function problemsOf(probes: readonly Probe[]): readonly string[] {
  return probes.flatMap(({ error }) => error?.message ?? []);
}

/**
 * Returns a store that begins with a member that has answered.
 *
 * @throws EtcdError if none has, or if the members belong to different clusters.
 */
export function storeOf(probes: readonly Probe[]): EtcdStore {
  const answered = probes.filter(({ error }) => error === undefined);
  const [first] = answered;
  if (first === undefined) {
    const kind = probes.every(isUnavailable) ? 'unavailable' : 'denied';
    throw new EtcdError(kind, problemsOf(probes).join('\n'));
  }
  assertOneCluster(first, answered);
  const others = probes.filter((each) => each !== first).map(({ member }) => member);
  return new GrpcStore([first.member, ...others], realClock);
}

function assertOneCluster(first: Probe, answered: readonly Probe[]): void {
  const foreign = answered.find(({ clusterId }) => clusterId !== first.clusterId);
  if (foreign === undefined) return;
  throw new EtcdError(
    'denied',
    `${first.member.endpoint} and ${foreign.member.endpoint} belong to different etcd clusters; list the members of one in ETCD_ENDPOINTS`,
  );
}
