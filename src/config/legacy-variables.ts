/**
 * Finds `RINGRIFT_…` variables of the replaced Python systems that Quorate ignores. They are not errors, because fleets
 * keep their unit files, but the operator should be warned that they have no effect.
 */
import { distance } from '../base/nearest.ts';
import {
  isSettingName,
  LEGACY_PREFIX,
  PREFIX,
  SETTING_NAMES,
  type Setting,
  type SettingName,
  SETTINGS,
} from './settings.ts';

/**
 * Known legacy variables without prefix, and what takes their place. A name is not reported if a setting lists it in
 * `source`.
 */
const COUNTERPARTS: readonly (readonly [names: readonly string[], advice: string])[] = [
  [['P2P_ELECTION_TIMEOUT'], 'RAFT_ELECTION sets the timing of elections'],
  [['SWIM_FAILURE_TIMEOUT'], 'SWIM_GOSSIP_INTERVAL and SWIM_SUSPICION_TIMEOUT set that time'],
  [['SWIM_INDIRECT_PINGS', 'SWIM_INDIRECT_PING_COUNT'], 'the number of indirect probes is fixed'],
  [['SWIM_TRANSPORT'], 'gossip uses UDP, and TCP where that fails'],
  [['RAFT_COMPACTION_MIN', 'RAFT_COMPACTION_MIN_ENTRIES'], 'LOG_RETENTION trims the log'],
  [
    ['RAFT_AUTO_UNLOCK', 'RAFT_AUTO_UNLOCK_TIME'],
    'each lock is acquired with its own time to live',
  ],
  [['RAFT_USE_MANUAL_TICK'], 'timers never spin; RAFT_TICK sets their resolution'],
  [['P2P_SUSPECT_TIMEOUT'], 'PEER_TIMEOUT sets when a silent machine counts as dead'],
  [['P2P_JOB_CHECK_INTERVAL'], 'work is checked when its deadline comes'],
  [['P2P_VOTER_MIN_QUORUM', 'VOTER_MIN_QUORUM'], 'the quorum is always a majority of the voters'],
  [['ADVERTISE_PORT'], 'give the mapped port in the hosts file or in PEERS'],
  [
    ['COORDINATOR_URL'],
    'pass it to a node as --peers, to an agent as --join, to a worker as --url',
  ],
  [['ARBITER_URL'], 'there is no arbiter; without a majority nobody leads'],
  [['WORK_QUEUE_DB'], 'the queue is in the log, in DATA_DIR'],
  [['SLACK_WEBHOOK_URL', 'DISCORD_WEBHOOK_URL', 'WEBHOOK_URL'], 'see `quorate webhooks --help`'],
  [['TRAINING_BATCH_SIZE'], 'pass it to the training command'],
];

const ADVICE = new Map(
  COUNTERPARTS.flatMap(([names, advice]) => names.map((name) => [name, advice] as const)),
);

/** The largest edit distance that counts as a typo. A more distant name probably belongs to another program. */
const TYPO_DISTANCE_MAX = 2;

export interface IgnoredVariables {
  /** Known variables that have no effect. */
  readonly without_effect: readonly string[];
  /** What takes the place of each of them. */
  readonly instead: Readonly<Record<string, string>>;
  /** Unknown variables that look like typos, each with a suggested correction. */
  readonly unknown: readonly string[];
}

export interface Surroundings {
  /** The variables of a settings file, in which the prefix is optional. */
  readonly inFile: Readonly<Record<string, string>>;
  readonly isInCluster: boolean;
}

/**
 * Returns the ignored and misspelled legacy variables, or undefined if there are none. Other variables with the prefix
 * are assumed to belong to other programs.
 */
export function findIgnoredVariables(
  env: NodeJS.ProcessEnv,
  { inFile, isInCluster }: Surroundings = { inFile: {}, isInCluster: false },
): IgnoredVariables | undefined {
  const prefixed = namesSetIn(env).filter((variable) => variable.startsWith(LEGACY_PREFIX));
  const variables = [...new Set([...prefixed, ...namesSetIn(inFile)])].sort();
  const instead = Object.fromEntries(
    variables.flatMap((variable) =>
      adviceFor(withoutPrefix(variable), isInCluster).map((advice) => [variable, advice]),
    ),
  );
  const unknown = variables.flatMap(describeTypo);
  const without_effect = Object.keys(instead);
  return without_effect.length + unknown.length === 0
    ? undefined
    : { without_effect, instead, unknown };
}

function namesSetIn(env: NodeJS.ProcessEnv): readonly string[] {
  return Object.keys(env).filter((variable) => env[variable] !== '');
}

function withoutPrefix(variable: string): string {
  return variable.startsWith(LEGACY_PREFIX) ? variable.slice(LEGACY_PREFIX.length) : variable;
}

/** Returns the names of a setting in the replaced systems, without prefix. */
export function legacyNamesOf(name: SettingName): readonly string[] {
  const { source = [] }: Setting<unknown> = SETTINGS[name];
  return source;
}

/** Returns the advice for a variable that has no effect, and nothing for any other. */
function adviceFor(name: string, isInCluster: boolean): readonly string[] {
  const read = SETTING_NAMES.find((each) => legacyNamesOf(each).includes(name));
  if (read === undefined) return [ADVICE.get(name)].filter((advice) => advice !== undefined);
  const { inCluster }: Setting<unknown> = SETTINGS[read];
  return isInCluster && inCluster !== undefined ? [`in a cluster, use ${inCluster}`] : [];
}

function describeTypo(variable: string): readonly string[] {
  const name = withoutPrefix(variable);
  const known = [...SETTING_NAMES.flatMap(legacyNamesOf), ...ADVICE.keys()];
  if (known.includes(name) || isSettingName(variable)) return [];
  // The replaced systems had no such setting, so only the prefix `QUORATE_` is read.
  if (isSettingName(name)) return [`${variable} (${PREFIX}${name}?)`];
  const meant = known.filter((each) => distance(name, each) <= TYPO_DISTANCE_MAX);
  return meant.slice(0, 1).map((each) => `${variable} (${variable.replace(name, each)}?)`);
}
