/**
 * `quorate etcd check` tries what a node needs of etcd. It can run beside a cluster: it writes one key under the prefix,
 * which ends with its lease.
 */
import type { EtcdConfig } from '../../config/etcd.ts';
import { SettingFileError } from '../../config/tls-files.ts';
import { COMMAND_BYTES_MAX } from '../../log/format/frame.ts';
import { isRefusal } from '../../node/etcd/call-error.ts';
import { openMembers, type Probe, probe, storeOf } from '../../node/etcd/connect.ts';
import { CALL_MS, statusOf } from '../../node/etcd/grpc-store.ts';
import type { Member } from '../../node/etcd/member.ts';
import { RPC } from '../../node/etcd/rpc.ts';
import {
  EtcdError,
  type EtcdStatus,
  type EtcdStore,
  type Operation,
  withPrefix,
} from '../../protocols/etcd/etcd-store.ts';
import { FULL_SHARE } from '../../protocols/etcd/space.ts';
import { type CheckResult, reportOfChecks } from '../cluster/check.ts';
import { CommandError, EXIT } from '../terminal/exit.ts';
import { formatSize } from '../terminal/layout.ts';
import type { Report } from '../terminal/report.ts';
import type { Invocation } from '../terminal/screen.ts';
import { type ConfigOptions, formatConfigErrors, readConfig } from './config.ts';

/** The largest command, and room for its frame, the head and the keys. */
const REQUEST_BYTES = COMMAND_BYTES_MAX + 64 * 1024;
/** With more revisions and no compaction, automatic compaction is probably off. */
const UNCOMPACTED_MAX = 500_000;
const COMPACTION_FLAG = '--auto-compaction-retention=5m';

type Finding = Omit<CheckResult, 'check'>;

interface Subject {
  readonly config: EtcdConfig;
  readonly store: EtcdStore;
  /** The members that have answered. */
  readonly members: readonly Member[];
}

const CHECKS: Readonly<Record<string, (subject: Subject) => Promise<Finding>>> = {
  rights: checkRights,
  'request size': checkRequestSize,
  alarms: (subject) => withStatuses(subject, checkAlarms),
  space: (subject) => withStatuses(subject, checkSpace),
  compaction: checkCompaction,
};

export async function checkEtcd(invocation: Invocation, options: ConfigOptions): Promise<Report> {
  const config = await etcdConfigOf(invocation, options);
  const members = await openMembers(config).catch(rethrowAsConfiguration);
  try {
    const probes = await Promise.all(members.map((member) => probe(member, config.prefix)));
    const rows = await Promise.all(probes.map(memberRow));
    return reportOfChecks(invocation.screen, [...rows, ...(await clusterRows(config, probes))]);
  } finally {
    for (const member of members) member.close();
  }
}

/** Assumes the mode etcd, so that an etcd can be checked before a cluster moves to it. */
async function etcdConfigOf(invocation: Invocation, options: ConfigOptions): Promise<EtcdConfig> {
  const flags = { ...options.flags, CONSENSUS_MODE: 'etcd' };
  const loaded = await readConfig(invocation, { ...options, flags });
  if (loaded.kind === 'ok') return loaded.config.etcd as EtcdConfig;
  const lines = formatConfigErrors(loaded.faults, invocation);
  throw new CommandError(EXIT.configuration, lines.join('\n'));
}

function rethrowAsConfiguration(error: Error): never {
  throw error instanceof SettingFileError
    ? new CommandError(EXIT.configuration, error.message)
    : error;
}

async function memberRow({ member, error }: Probe): Promise<CheckResult> {
  const check = member.endpoint;
  if (error !== undefined) return { check, ok: false, detail: error.message };
  const status = await statusOf(member).catch(() => undefined);
  return { check, ok: true, detail: `answers; version ${status?.version ?? 'not known'}` };
}

async function clusterRows(
  config: EtcdConfig,
  probes: readonly Probe[],
): Promise<readonly CheckResult[]> {
  const members = probes.filter(({ error }) => error === undefined).map(({ member }) => member);
  if (members.length === 0) return [];
  try {
    return await runChecks({ config, members, store: storeOf(probes) });
  } catch (error) {
    return [{ check: 'members', ...failure(error) }];
  }
}

async function runChecks(subject: Subject): Promise<readonly CheckResult[]> {
  const rows: CheckResult[] = [];
  for (const [check, run] of Object.entries(CHECKS))
    rows.push({ check, ...(await run(subject).catch(failure)) });
  return rows;
}

function failure(error: unknown): Finding {
  if (!(error instanceof EtcdError)) throw error;
  return { ok: false, detail: error.message };
}

async function checkRights({ store, config }: Subject): Promise<Finding> {
  const { prefix } = config;
  await tryWatch(store, prefix);
  const { id, ttlSeconds } = await store.grantLease(config.leaseMs / 1000);
  const put: Operation = { kind: 'put', key: `${prefix}check`, value: Buffer.of(), lease: id };
  await store.txn({ conditions: [], success: [put], failure: [] });
  await store.keepAlive(id);
  await store.revokeLease(id);
  return { ok: true, detail: `may read, write and watch ${prefix}; a lease lasts ${ttlSeconds} s` };
}

function tryWatch(store: EtcdStore, prefix: string): Promise<void> {
  return new Promise((resolve, reject) => {
    const cancel = store.watch(withPrefix(prefix), {
      started: () => resolve(cancel()),
      changed: () => undefined,
      ended: reject,
    });
  });
}

/** The large value is only compared, so it takes no space. */
async function checkRequestSize({ store, config }: Subject): Promise<Finding> {
  const large = { key: `${config.prefix}check`, value: Buffer.alloc(REQUEST_BYTES) };
  // etcd checks the size only of a transaction that can write.
  const success: Operation[] = [{ kind: 'delete', key: large.key }];
  await store.txn({ conditions: [{ kind: 'value', ...large }], success, failure: [] });
  return { ok: true, detail: `accepts the largest command, ${formatSize(COMMAND_BYTES_MAX)}` };
}

/** Some versions of etcd show their status only to root. */
async function withStatuses(
  { members, config }: Subject,
  check: (statuses: readonly EtcdStatus[], config: EtcdConfig) => Finding,
): Promise<Finding> {
  try {
    return check(await Promise.all(members.map(statusOf)), config);
  } catch (error) {
    if (!isRefusal(error, 'permission denied')) throw error;
    return { ok: true, detail: 'not checked: this etcd shows its status only to root' };
  }
}

function checkAlarms(statuses: readonly EtcdStatus[]): Finding {
  const alarms = [...new Set(statuses.flatMap(({ errors }) => errors.map((one) => one.trim())))];
  if (alarms.length === 0) return { ok: true, detail: 'none' };
  const remedy = 'remove the cause, then run `etcdctl alarm disarm`';
  return { ok: false, detail: `${alarms.join(', ')}; ${remedy}` };
}

function checkSpace(statuses: readonly EtcdStatus[], { quotaBytes }: EtcdConfig): Finding {
  const inUse = Math.max(...statuses.map(({ inUseBytes }) => inUseBytes));
  const size = Math.max(...statuses.map(({ sizeBytes }) => sizeBytes));
  const detail = `${formatSize(inUse)} in use, in a file of ${formatSize(size)}; ETCD_QUOTA is ${formatSize(quotaBytes)}`;
  if (inUse < FULL_SHARE * quotaBytes) return { ok: true, detail };
  const remedy = 'compact etcd, or raise its --quota-backend-bytes and ETCD_QUOTA';
  return { ok: false, detail: `${detail}, so nodes refuse new work; ${remedy}` };
}

/** etcd does not show its flags. A read of the first revision shows whether it was ever compacted. */
async function checkCompaction({ members, config }: Subject): Promise<Finding> {
  const request = { key: `${config.prefix}check`, revision: 1 };
  try {
    const { header } = await (members[0] as Member).call(RPC.range, request, CALL_MS);
    const detail = `none up to revision ${header.revision}; etcd must run with ${COMPACTION_FLAG}, or it fills up`;
    return { ok: Number(header.revision) <= UNCOMPACTED_MAX, detail };
  } catch (error) {
    if (!isRefusal(error, 'has been compacted')) throw error;
    return { ok: true, detail: 'old revisions have been discarded' };
  }
}
