/** Declares `quorate cluster`, `quorate raft …` and `quorate voters …`. */
import { type Command, Option } from 'commander';
import { parseList } from '../../base/quantities.ts';
import { integerParser } from '../terminal/arguments.ts';
import type { ClusterOptions } from './cluster.ts';
import type { Exit } from '../terminal/exit.ts';
import {
  type ConnectionFlags,
  addConnectionOptions,
  type ExitCallback,
  formatExamples,
  outputOption,
  type OutputFlags,
  awaitAndPrint,
} from '../terminal/declare.ts';
import type { Invocation } from '../terminal/screen.ts';
import {
  raftSnapshot,
  raftStatus,
  raftTransfer,
  type StatusOptions,
  setVoters,
  showVoters,
} from './raft.ts';

const SIZES = ['3', '5', '7'] as const;
const port = integerParser(0, 65_535);

export function addClusterCommands(
  program: Command,
  invocation: Invocation,
  ends: ExitCallback,
): void {
  addCluster(program, invocation, ends);
  addRaft(program, invocation, ends);
  addVoters(program, invocation, ends);
}

type ClusterFlags = Omit<ClusterOptions, 'nodes'> & OutputFlags & { readonly nodes: string };

function addCluster(program: Command, invocation: Invocation, ends: ExitCallback): void {
  program
    .command('cluster')
    .addOption(new Option('--nodes <count>', 'number of nodes').choices(SIZES).default('3'))
    .option(
      '--dir <directory>',
      'directory that holds the data directories node-1, node-2 …',
      './cluster',
    )
    .option('--port <port>', 'HTTP port of the first node; 0 lets the system choose', port, 8770)
    .option('--raft-port <port>', 'the same for connections between nodes', port, 4321)
    .option('--etcd', 'also run an etcd, and use it instead of Raft; needs the program etcd')
    .addOption(outputOption())
    .addHelpText(
      'after',
      formatExamples(
        'quorate cluster',
        'quorate cluster --nodes 5 --dir /tmp/five --port 9000',
        'quorate cluster --etcd --dir /tmp/on-etcd',
      ),
    )
    .action((options: ClusterFlags) =>
      ends(loadAndRunCluster(invocation, { ...options, nodes: Number(options.nodes) })),
    );
}

/** Imports the implementation lazily, so that other commands start quickly. */
async function loadAndRunCluster(
  invocation: Invocation,
  options: ClusterOptions & OutputFlags,
): Promise<Exit> {
  const { runCluster: cluster } = await import('./cluster.ts');
  return cluster(invocation, options);
}

function addRaft(program: Command, invocation: Invocation, ends: ExitCallback): void {
  const raft = program.command('raft');
  addConnectionOptions(raft.command('status'), invocation)
    .description('show the leader, how far each follower is behind, and the last election')
    .option('--group <name>', 'group to show; a resting group is woken for it (default: main)')
    .addHelpText(
      'after',
      formatExamples(
        'quorate raft status',
        'quorate raft status --url http://127.0.0.1:8771 -o json',
        'quorate raft status --group job/7',
      ),
    )
    .action((options: StatusOptions & OutputFlags) =>
      ends(awaitAndPrint(invocation, options, raftStatus(invocation, options))),
    );
  addConnectionOptions(
    raft.command('transfer').argument('[node]', 'a voter (default: furthest)'),
    invocation,
  )
    .description('hand leadership to a voter')
    .addHelpText('after', formatExamples('quorate raft transfer', 'quorate raft transfer node-2'))
    .action((to: string | undefined, options: ConnectionFlags & OutputFlags) => {
      const transfer = to === undefined ? options : { ...options, to };
      return ends(awaitAndPrint(invocation, options, raftTransfer(invocation, transfer)));
    });
  addConnectionOptions(raft.command('snapshot'), invocation)
    .description('take a snapshot on the node at --url')
    .addHelpText('after', formatExamples('quorate raft snapshot --url http://127.0.0.1:8771'))
    .action((options: ConnectionFlags & OutputFlags) =>
      ends(awaitAndPrint(invocation, options, raftSnapshot(invocation, options))),
    );
}

type SetVotersFlags = ConnectionFlags & OutputFlags & { readonly learners?: readonly string[] };

function addVoters(program: Command, invocation: Invocation, ends: ExitCallback): void {
  const voters = program.command('voters');
  addConnectionOptions(voters.command('show'), invocation)
    .description('list the voters and learners with their addresses')
    .addHelpText('after', formatExamples('quorate voters show', 'quorate voters show -o json'))
    .action((options: ConnectionFlags & OutputFlags) =>
      ends(awaitAndPrint(invocation, options, showVoters(invocation, options))),
    );
  addConnectionOptions(
    voters.command('set').argument('<names>', 'node ids between commas', parseList),
    invocation,
  )
    .description('set the voters; each must be a member already')
    .option(
      '--learners <names>',
      'members without a vote, "" for none (default: unchanged)',
      parseList,
    )
    .addHelpText(
      'after',
      formatExamples(
        'quorate voters set node-1,node-2,node-4',
        'quorate voters set node-1,node-2,node-4 --learners node-3',
      ),
    )
    .action((to: readonly string[], options: SetVotersFlags) =>
      ends(awaitAndPrint(invocation, options, setVoters(invocation, { ...options, voters: to }))),
    );
}
