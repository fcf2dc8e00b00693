/**
 * Loads the configuration of a node. Merges flags, environment and file into one typed, frozen value, or returns all
 * errors. Other modules take their settings from this value, not from the environment.
 */
import assert from 'node:assert/strict';
import type { z } from 'zod';
import type { SettingError } from './setting.ts';
import {
  fromEnvironment,
  fromFlags,
  fromDefaults,
  type RawSetting,
  type SettingSource,
} from './sources.ts';
import { type ConfigFile, fromFile } from './config-file.ts';
import { type ClusterConfig, checkClusterSettings, clusterOf } from './cluster.ts';
import { type ConsensusConfig, consensusOf } from './consensus.ts';
import { checkEtcdSettings, type EtcdConfig, etcdOf } from './etcd.ts';
import { type HttpConfig, checkHttpSettings, httpOf } from './http.ts';
import { type MembershipConfig, membershipOf } from './membership.ts';
import {
  SETTING_NAMES,
  type Setting,
  type SettingName,
  SETTINGS,
  type SettingValues,
} from './settings.ts';
import type { LogLevel } from './values.ts';
import type { PrivateKey } from '../log/proofs/note.ts';
import type { Retention } from '../log/snapshots/retention.ts';
import type { Milliseconds } from '../base/time.ts';
import type { Thresholds } from '../projections/training/training-table.ts';
import { trainingOf } from './training.ts';
import { type WebhookConfig, webhooksOf } from './webhooks.ts';

export interface Config {
  readonly nodeId: string;
  /** If undefined, the node uses the cluster id stored in its data directory, or generates a new one. */
  readonly clusterId: string | undefined;
  readonly dataDir: string;
  readonly host: string;
  /** The HTTP port, or 0 to let the operating system choose. */
  readonly port: number;
  readonly http: HttpConfig;
  readonly logLevel: LogLevel;
  /** How often a group checks whether a snapshot is due. */
  readonly snapshotIntervalMs: Milliseconds;
  /** True if any new entry makes a snapshot due. Otherwise the log must have grown by enough bytes. */
  readonly snapshotsEveryInterval: boolean;
  /** Idle time after which a group other than `main` is unloaded from memory. */
  readonly groupRestMs: Milliseconds;
  readonly sealedGroupRetentionMs: Milliseconds;
  readonly retention: Retention;
  /** True if the data directory was restored from an older copy. */
  readonly restored: boolean;
  /** Disk budget for snapshots other than the newest. */
  readonly historyBytes: number;
  /** The heap of the process that reads the past. Undefined selects the default, and 0 turns such reads off. */
  readonly pastBytes: number | undefined;
  /** Limits on the recent entries cached in memory, for all groups together. */
  readonly window: { readonly entries: number; readonly bytes: number };
  /** Limits on the recent changes kept in memory, per group. */
  readonly undo: { readonly entries: number; readonly bytes: number };
  /** Disk usage thresholds, as fractions of the capacity. */
  readonly disk: { readonly throttle: number; readonly reject: number };
  /** Limits for the default queue. If undefined, every queue keeps its stored limits. */
  readonly workQueue: WorkQueueLimits | undefined;
  readonly stopTimeoutMs: Milliseconds;
  /** The cluster configuration, or undefined for a standalone node. */
  readonly cluster: ClusterConfig | undefined;
  readonly consensus: ConsensusConfig;
  /** Defined only in the mode etcd, in which `cluster` is defined too. */
  readonly etcd: EtcdConfig | undefined;
  readonly membership: MembershipConfig;
  readonly training: Thresholds;
  readonly webhooks: WebhookConfig;
  /** If undefined, the node signs checkpoints with a key in its data directory. */
  readonly checkpointKey: PrivateKey | undefined;
}

export interface WorkQueueLimits {
  readonly soft: number;
  readonly hard: number;
  readonly recovery: number;
}

/** The source of a setting's value, and the text given there. */
export interface SettingOrigin {
  readonly name: SettingName;
  /** The text of the value, or undefined if the setting is unset. Secrets are masked. */
  readonly text: string | undefined;
  readonly kind: RawSetting['kind'];
  /** The flag, environment variable or file key that supplied the value. */
  readonly as: string;
}

export type ConfigResult =
  | { readonly kind: 'ok'; readonly config: Config; readonly origins: readonly SettingOrigin[] }
  | { readonly kind: 'faults'; readonly faults: readonly SettingError[] };

export interface ConfigSources {
  readonly env: NodeJS.ProcessEnv;
  readonly flags: Readonly<Partial<Record<SettingName, string>>>;
  readonly file?: ConfigFile | undefined;
  /** Settings that follow from the others, such as those of a hosts file. They take precedence. */
  readonly implied?: readonly SettingSource[];
}

/** The queue limits of the Python system that Quorate replaces. They fill in the others if any limit is set. */
const WORK_QUEUE: WorkQueueLimits = { soft: 500, hard: 1000, recovery: 200 };

/**
 * Reads all sources. Flags override the environment, which overrides the file. Collects errors instead of stopping at
 * the first.
 */
export function loadConfig(given: ConfigSources): ConfigResult {
  const sources = sourcesOf(given);
  const read = SETTING_NAMES.map((name) => readSetting(name, sources));
  const misread = [
    ...sources.flatMap((source) => source.faults),
    ...read.flatMap(({ faults }) => faults),
  ];
  if (misread.length > 0) return { kind: 'faults', faults: misread };
  // The cast is safe because each value was parsed by the schema of its setting.
  const values = Object.fromEntries(read.map(({ name, value }) => [name, value])) as SettingValues;
  const contradictions = CHECKS.flatMap((find) => find(values));
  if (contradictions.length > 0) return { kind: 'faults', faults: contradictions };
  const origins = read.map(({ origin }) => origin);
  return { kind: 'ok', config: buildConfig(values, origins), origins };
}

/** Returns the sources in order of precedence. */
export function sourcesOf({
  env,
  flags,
  file,
  implied = [],
}: ConfigSources): readonly SettingSource[] {
  const files = file === undefined ? [] : [fromFile(file)];
  return [...implied, fromFlags(flags), fromEnvironment(env), ...files, fromDefaults()];
}

interface ParsedSetting {
  readonly name: SettingName;
  readonly value: unknown;
  readonly origin: SettingOrigin;
  readonly faults: readonly SettingError[];
}

function readSetting(name: SettingName, sources: readonly SettingSource[]): ParsedSetting {
  const said = sources.flatMap((source) => source.said.get(name) ?? [])[0];
  assert(said !== undefined, 'the table says something about every setting');
  const { kind, text, as, example } = said;
  const { data: value, error } = schemaOf(name).safeParse(text);
  const issues = error === undefined ? [] : error.issues;
  // Show a path as the node uses it, with quotes removed and `~` expanded.
  const shown = shownText(name, typeof value === 'string' ? value : text);
  const faults = issues.map(({ message }) => ({
    name: as,
    problem: `is "${String(shown).trim()}", which ${message}`,
    example,
  }));
  return { name, value, origin: { name, kind, text: shown, as }, faults };
}

/** Replaces a secret wherever settings are displayed. */
const MASK = '********';

/** Masks the text of a secret. All setting text in origins and error messages must pass through this function. */
function shownText(name: SettingName, text: string | undefined): string | undefined {
  const { isSecret = false }: Setting<unknown> = SETTINGS[name];
  return isSecret && text !== undefined ? MASK : text;
}

/** Returns the schema of a setting with its output type erased. */
function schemaOf(name: SettingName): z.ZodType {
  return SETTINGS[name].schema;
}

/** Checks for settings that are valid individually but inconsistent with each other. */
const CHECKS: readonly ((values: SettingValues) => readonly SettingError[])[] = [
  ({ DISK_THROTTLE, DISK_REJECT }) =>
    DISK_THROTTLE < DISK_REJECT
      ? []
      : [
          {
            name: 'DISK_THROTTLE',
            problem: `is ${DISK_THROTTLE}, which is not below DISK_REJECT, ${DISK_REJECT}`,
            example: 'QUORATE_DISK_THROTTLE=0.85 QUORATE_DISK_REJECT=0.92',
          },
        ],
  (values) => {
    const { soft, hard, recovery } = workQueueOf(values) ?? WORK_QUEUE;
    if (recovery < soft && soft <= hard) return [];
    const problem = `has recovery ${recovery}, soft limit ${soft}, hard limit ${hard}; they must rise in this order`;
    const example =
      'QUORATE_WORK_QUEUE_RECOVERY=200 QUORATE_WORK_QUEUE_SOFT_LIMIT=500 QUORATE_WORK_QUEUE_HARD_LIMIT=1000';
    return [{ name: 'WORK_QUEUE', problem, example }];
  },
  checkHttpSettings,
  checkClusterSettings,
  checkEtcdSettings,
];

function workQueueOf(values: SettingValues): WorkQueueLimits | undefined {
  const said = {
    soft: values.WORK_QUEUE_SOFT_LIMIT,
    hard: values.WORK_QUEUE_HARD_LIMIT,
    recovery: values.WORK_QUEUE_RECOVERY,
  };
  const given = Object.entries(said).filter(([, limit]) => limit !== undefined);
  return given.length === 0 ? undefined : { ...WORK_QUEUE, ...Object.fromEntries(given) };
}

/** The default interval is not enforced for a few entries, because each snapshot writes the whole state. */
function snapshotTimingOf(values: SettingValues, origins: readonly SettingOrigin[]) {
  return {
    snapshotIntervalMs: values.RAFT_SNAPSHOT_INTERVAL,
    snapshotsEveryInterval: origins.some(
      ({ name, kind }) => name === 'RAFT_SNAPSHOT_INTERVAL' && kind !== 'default',
    ),
  };
}

function buildConfig(values: SettingValues, origins: readonly SettingOrigin[]): Config {
  const workQueue = workQueueOf(values);
  return Object.freeze({
    nodeId: values.NODE_ID,
    clusterId: values.CLUSTER_ID,
    dataDir: values.DATA_DIR,
    host: values.HOST,
    port: values.P2P_PORT,
    http: httpOf(values),
    logLevel: values.LOG_LEVEL,
    ...snapshotTimingOf(values, origins),
    groupRestMs: values.GROUP_REST,
    sealedGroupRetentionMs: values.SEALED_GROUP_RETENTION,
    retention: Object.freeze(values.LOG_RETENTION),
    restored: values.RESTORED,
    historyBytes: values.HISTORY_BUDGET,
    pastBytes: values.PAST_MEMORY,
    window: Object.freeze({ entries: values.LOG_WINDOW_ENTRIES, bytes: values.LOG_WINDOW_BYTES }),
    undo: Object.freeze({ entries: values.UNDO_ENTRIES, bytes: values.UNDO_BYTES }),
    disk: Object.freeze({ throttle: values.DISK_THROTTLE, reject: values.DISK_REJECT }),
    workQueue: workQueue === undefined ? undefined : Object.freeze(workQueue),
    stopTimeoutMs: values.STOP_TIMEOUT,
    cluster: clusterOf(values),
    consensus: consensusOf(values),
    etcd: etcdOf(values),
    training: trainingOf(values),
    webhooks: webhooksOf(values),
    checkpointKey: values.CHECKPOINT_KEY,
    membership: membershipOf(values),
  });
}
