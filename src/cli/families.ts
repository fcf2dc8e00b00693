/** The families of subcommands. Loading all of them takes half a second, so a command loads only its own. */
import type { Command } from 'commander';
import type { ExitCallback } from './terminal/declare.ts';
import type { Invocation } from './terminal/screen.ts';

type Declare = (program: Command, invocation: Invocation, ends: ExitCallback) => void;

interface Family {
  /** The summary of each command, by its usage in `quorate --help`. */
  readonly commands: Readonly<Record<string, string>>;
  readonly load: () => Promise<Declare>;
}

/** The families, in the order of the help text. */
const FAMILIES: readonly Family[] = [
  {
    commands: { 'start [options]': 'run a node until it is stopped' },
    load: async () => (await import('./node/commands.ts')).addStart,
  },
  {
    commands: {
      'supervise [options] <command...>':
        'run a node, and restart it if its process ends or /health keeps failing',
    },
    load: async () => (await import('./node/restart-commands.ts')).addSupervise,
  },
  {
    commands: {
      'rolling-restart [options]':
        'restart the voters one at a time, then the learners and machines in parallel',
    },
    load: async () => (await import('./node/restart-commands.ts')).addRollingRestart,
  },
  {
    commands: {
      'cluster [options]':
        'run a cluster of several nodes on this machine, each as its own process',
      raft: 'show and control replication: leader, followers, snapshots',
      voters: 'show and set the voters',
    },
    load: async () => (await import('./cluster/commands.ts')).addClusterCommands,
  },
  {
    commands: { upgrade: 'upgrade a cluster node by node' },
    load: async () => (await import('./cluster/upgrade.ts')).addUpgradeCommands,
  },
  {
    commands: { work: 'add, claim, finish and look up items of work' },
    load: async () => (await import('./service/work-commands.ts')).addWorkCommands,
  },
  {
    commands: {
      queues: 'list, pause and resume queues of work',
      locks: 'list, show, acquire and release locks',
      'assignments [options]': 'list job assignments',
    },
    load: async () => (await import('./service/resources.ts')).addResourceCommands,
  },
  {
    commands: { 'lock [options] <name> [command...]': 'run a command while holding a lock' },
    load: async () => (await import('./lock/commands.ts')).addLockCommand,
  },
  {
    commands: {
      'why [options] <kind> <id>':
        'tell what happened to an item, a lock, a job, an assignment or a machine',
    },
    load: async () => (await import('./service/why.ts')).addWhyCommand,
  },
  {
    commands: { nodes: 'list the machines of the fleet, and take them out of service' },
    load: async () => (await import('./service/nodes.ts')).addNodeCommands,
  },
  {
    commands: {
      jobs: 'submit and show jobs across datacenters, and claim them for gates and managers',
    },
    load: async () => (await import('./service/jobs.ts')).addJobCommands,
  },
  {
    commands: { groups: 'create, seal and list groups: logs of their own for jobs and gates' },
    load: async () => (await import('./service/groups.ts')).addGroupCommands,
  },
  {
    commands: { training: 'report games, and see when models are trained' },
    load: async () => (await import('./service/training.ts')).addTrainingCommands,
  },
  {
    commands: { webhooks: 'have events posted to other services' },
    load: async () => (await import('./service/webhooks.ts')).addWebhookCommands,
  },
  {
    commands: { 'worker [options] <command...>': 'claim work and run a command for each item' },
    load: async () => (await import('./worker/commands.ts')).addWorkerCommand,
  },
  {
    commands: { 'agent [options]': 'report this machine and its load to the fleet' },
    load: async () => (await import('./worker/commands.ts')).addAgentCommand,
  },
  {
    commands: { 'check [options]': 'check the health of the fleet; exits with 1 if a check fails' },
    load: async () => (await import('./cluster/status-command.ts')).addCheckCommand,
  },
  {
    commands: { token: 'access tokens for clients of a node' },
    load: async () => (await import('./node/token.ts')).addTokenCommands,
  },
  {
    commands: { 'status [options]': 'show the state of a running node' },
    load: async () => (await import('./cluster/status-command.ts')).addStatus,
  },
  {
    commands: { log: 'read, check, replay and copy a log' },
    load: async () => (await import('./log/commands.ts')).addLogCommands,
  },
  {
    commands: {
      'diff [options]':
        'show what differs between two moments: items, locks, machines, jobs and more',
    },
    load: async () => (await import('./service/diff.ts')).addDiffCommand,
  },
  {
    commands: {
      'backup [options] <file>':
        'copy the logs of a running cluster or a stopped node to one file, and verify it',
      'restore [options] <file>': 'found a new cluster from a backup file',
      'recover [options]':
        'make a new cluster of the directory of a survivor, if the majority is lost',
      'forget [options]': 'erase the whole history from the files of each node in --url',
    },
    load: async () => (await import('./backup/commands.ts')).addBackupCommands,
  },
  {
    commands: { etcd: 'check the etcd of the mode etcd' },
    load: async () => (await import('./node/commands.ts')).addEtcd,
  },
  {
    commands: {
      'probe [options] [check]':
        'check the node that runs with these settings on this machine; needs no token',
    },
    load: async () => (await import('./node/commands.ts')).addProbe,
  },
  {
    commands: {
      'config [options]': 'list all settings with their values and where they come from',
    },
    load: async () => (await import('./node/commands.ts')).addConfig,
  },
];

const COMMANDS = FAMILIES.flatMap((family) =>
  Object.entries(family.commands).map(([usage, summary]) => ({
    name: usage.split(' ')[0],
    usage,
    summary,
    family,
  })),
);

/** Command lines that print the version or the list of commands. */
const WITHOUT_FAMILY = new Set(['', 'help', '--help', '-h', '--version', '-V']);

/** Returns the declarations that a command line needs. Completion and a mistyped command need all families. */
export async function loadFamilies(words: readonly string[]): Promise<readonly Declare[]> {
  if (WITHOUT_FAMILY.has(words.join(' '))) return [addUsages, addSummaries];
  const named = COMMANDS.find(({ name }) => name === words[0]);
  const families = named === undefined ? FAMILIES : [named.family];
  return [...(await Promise.all(families.map(({ load }) => load()))), addSummaries];
}

function addUsages(program: Command): void {
  for (const { usage } of COMMANDS) program.command(usage);
}

function addSummaries({ commands }: Command): void {
  for (const { name, summary } of COMMANDS)
    commands.find((command) => command.name() === name)?.description(summary);
}
