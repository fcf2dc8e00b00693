/**
 * Finds `RINGRIFT_…` variables of the replaced Python systems that Quorate ignores. They are not errors, because fleets
 * keep their unit files, but the operator should be warned that they have no effect.
 */
import { distance } from '../base/nearest.ts';
import { SETTING_NAMES, type Setting, SETTINGS, LEGACY_PREFIX } from './settings.ts';

/** Known legacy variables, without prefix. A name is not reported if a setting lists it in `source`. */
const LEGACY_NAMES = [
  'RAFT_ENABLED',
  'CONSENSUS_MODE',
  'SWIM_FAILURE_TIMEOUT',
  'SWIM_INDIRECT_PINGS',
  'SWIM_INDIRECT_PING_COUNT',
  'SWIM_TRANSPORT',
  'RAFT_COMPACTION_MIN',
  'RAFT_COMPACTION_MIN_ENTRIES',
  'RAFT_AUTO_UNLOCK',
  'RAFT_AUTO_UNLOCK_TIME',
  'RAFT_USE_MANUAL_TICK',
  'P2P_HEARTBEAT_INTERVAL',
  'P2P_LEADER_LEASE',
  'P2P_LEADER_LEASE_DURATION',
  'P2P_SUSPECT_TIMEOUT',
  'P2P_PEER_TIMEOUT',
  'P2P_ELECTION_TIMEOUT',
  'P2P_JOB_CHECK_INTERVAL',
  'P2P_LOAD_MAX_FOR_NEW_JOBS',
  'P2P_VOTER_MIN_QUORUM',
  'VOTER_MIN_QUORUM',
  'CLUSTER_AUTH_TOKEN_FILE',
  'ADVERTISE_PORT',
  'COORDINATOR_URL',
  'ARBITER_URL',
  'WORK_QUEUE_DB',
  'SLACK_WEBHOOK_URL',
  'DISCORD_WEBHOOK_URL',
  'WEBHOOK_URL',
];

/** The largest edit distance that counts as a typo. A more distant name probably belongs to another program. */
const TYPO_DISTANCE_MAX = 2;

export interface IgnoredVariables {
  /** Known variables that have no effect. */
  readonly without_effect: readonly string[];
  /** Unknown variables that look like typos, each with a suggested correction. */
  readonly unknown: readonly string[];
}

/**
 * Returns the ignored and misspelled legacy variables, or undefined if there are none. Other variables with the prefix
 * are assumed to belong to other programs.
 */
export function findIgnoredVariables(env: NodeJS.ProcessEnv): IgnoredVariables | undefined {
  const read = SETTING_NAMES.flatMap(sourceNames);
  const unread = Object.keys(env)
    .filter((variable) => variable.startsWith(LEGACY_PREFIX) && env[variable] !== '')
    .map((variable) => variable.slice(LEGACY_PREFIX.length))
    .filter((name) => !read.includes(name))
    .sort();
  if (unread.length === 0) return undefined;
  const isKnown = (name: string): boolean => LEGACY_NAMES.includes(name);
  const slips = unread.filter((name) => !isKnown(name)).flatMap((name) => describeTypo(name, read));
  return unlessEmpty({ without_effect: unread.filter(isKnown).map(prefixed), unknown: slips });
}

function unlessEmpty(flags: IgnoredVariables): IgnoredVariables | undefined {
  return flags.without_effect.length + flags.unknown.length === 0 ? undefined : flags;
}

function sourceNames(name: (typeof SETTING_NAMES)[number]): readonly string[] {
  const { source = [] }: Setting<unknown> = SETTINGS[name];
  return source;
}

function describeTypo(name: string, read: readonly string[]): readonly string[] {
  const meant = [...read, ...LEGACY_NAMES].find(
    (known) => distance(name, known) <= TYPO_DISTANCE_MAX,
  );
  return meant === undefined ? [] : [`${prefixed(name)} (${prefixed(meant)}?)`];
}

function prefixed(name: string): string {
  return `${LEGACY_PREFIX}${name}`;
}
