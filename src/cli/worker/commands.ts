/** Declares `quorate worker` and `quorate agent`. */
import { type Command, InvalidArgumentError, Option } from 'commander';
import {
  schemaParser,
  parseNames,
  integerParser,
  parseDelay,
  parseSeconds,
  parseCpus,
  parseGpusOrAuto,
  parseMemory,
} from '../terminal/arguments.ts';
import {
  type ExitCallback,
  formatExamples,
  readAddresses,
  tokenOption,
  urlOption,
} from '../terminal/declare.ts';
import { parseSize } from '../../base/quantities.ts';
import type { Invocation } from '../terminal/screen.ts';
import { MEMBERSHIP_SETTINGS, SWIM_PORT } from '../../config/membership.ts';
import { type AgentFlags, startAgent, startWorker, type WorkerFlags } from './start.ts';

const WORKER_HELP = `
The command gets the item as JSON on stdin, and its id, type, queue, attempt and fencing token in QUORATE_WORK_ID,
QUORATE_WORK_TYPE, QUORATE_WORK_QUEUE, QUORATE_WORK_ATTEMPT and QUORATE_WORK_TOKEN. If it exits with 0, the item is
completed. Its result is what it wrote to the file QUORATE_RESULT_FILE, or else the last line of stdout. Otherwise the
item fails, and is tried again while attempts are left. SIGTERM tells all processes of the command to stop: the item
was cancelled, its time-out passed, its lease was lost, the command has exited, or the worker is stopping.

\`quorate work logs\` shows what the command prints. To report progress, it writes a line such as "40% epoch 4" to the
file QUORATE_PROGRESS_FILE.`;

export function addWorkerCommand(
  program: Command,
  invocation: Invocation,
  ends: ExitCallback,
): void {
  const worker = program
    .command('worker')
    .argument('<command...>', 'command to run, after --')
    .option('--as <node>', 'name of this node (default: the host name)')
    .option('--queue <names>', 'queues (default: default)', parseNames)
    .option('--type <names>', 'only these types of work', parseNames)
    .option(
      '--capabilities <names>',
      'capabilities of this node, with commas between them',
      parseNames,
    );
  addResourceOptions(worker, ' for work')
    .option('--slots <count>', 'items at a time, as far as resources allow', integerParser(1), 1)
    .option(
      '--lease <duration>',
      'time after which another worker gets the item if this one is silent (default: 60s, or less if the machine is found dead)',
      parseSeconds,
    )
    .addOption(duration('--drain <duration>', 'time for commands to finish after SIGTERM', 15))
    .addOption(duration('--grace <duration>', 'time between SIGTERM and SIGKILL for a command', 10))
    .option(
      '--state-dir <directory>',
      'where output is kept, and results wait until they are handed in (default: $STATE_DIRECTORY, else $XDG_STATE_HOME/quorate or ~/.local/state/quorate)',
    )
    .addHelpText('after', WORKER_HELP)
    .addHelpText(
      'after',
      formatExamples(
        'quorate worker -- python3 train.py',
        'quorate worker --gpu 8xH100 --slots 8 --capabilities cuda12 -- ./run.sh --fast',
      ),
    );
  addOutputOptions(worker).addOption(urlOption(invocation)).addOption(tokenOption(invocation));
  addGossipOptions(worker);
  worker.action(() => {
    const words = worker.processedArgs[0] as readonly string[];
    return ends(startWorker(invocation, worker.opts<WorkerFlags>(), words));
  });
}

function addResourceOptions(command: Command, purpose = ''): Command {
  return command
    .option(
      '--gpu <model>',
      'GPUs of this node, like H100 or 8xH100, or auto to ask nvidia-smi',
      parseGpusOrAuto,
    )
    .option('--cpus <number>', `CPUs${purpose} (default: all)`, parseCpus)
    .option('--memory <size>', `memory${purpose}, like 64GiB (default: all)`, parseMemory);
}

function addOutputOptions(worker: Command): Command {
  const limit = new Option(
    '--output-limit <size>',
    'output to keep of one attempt; beyond it, the middle is cut',
  );
  const total = new Option(
    '--output-total <size>',
    'output to keep in all; the oldest goes first; 0 keeps none',
  );
  const age = new Option('--output-age <duration>', 'how long output is kept');
  const parseTotal = (text: string): number => (parseSize(text) === 0 ? 0 : parseOutputSize(text));
  return worker
    .addOption(limit.argParser(parseOutputSize).default(32 * 2 ** 20, '32MiB'))
    .addOption(total.argParser(parseTotal).default(2 ** 30, '1GiB'))
    .addOption(age.argParser(parseSeconds).default(7 * 86_400, '7d'));
}

function parseOutputSize(text: string): number {
  const bytes = Number(parseSize(text));
  if (bytes >= 64 * 1024) return bytes;
  throw new InvalidArgumentError('write a size of at least 64KiB, like 32MiB or 1GiB.');
}

function duration(flags: string, description: string, byDefault: number): Option {
  return new Option(flags, description).argParser(parseDelay).default(byDefault, `${byDefault}s`);
}

const AGENT_HELP = `
The agent reports to one of the nodes, at the interval that the cluster sets. If the cluster gossips, it joins in.
If the machine is found dead, its work is given to others. After SIGTERM it reports that the machine left.
A machine that runs \`quorate worker\` needs no agent.`;

export function addAgentCommand(
  program: Command,
  invocation: Invocation,
  ends: ExitCallback,
): void {
  const agent = program
    .command('agent')
    .requiredOption(
      '--join <addresses>',
      'nodes to report to, with commas between them',
      readAddresses,
    )
    .option('--as <node>', 'name of this node (default: the host name)')
    .option('--role <names>', 'roles of the machine (default: agent)', parseNames);
  addResourceOptions(agent)
    .option('--datacenter <name>', 'datacenter of the machine')
    .addOption(tokenOption(invocation))
    .addHelpText('after', AGENT_HELP)
    .addHelpText(
      'after',
      formatExamples(
        'quorate agent --join http://10.0.0.1:8770,http://10.0.0.2:8770',
        'quorate agent --join http://10.0.0.1:8770 --as gpu-7 --gpu 8xH100',
      ),
    )
    .action((options: AgentFlags) => ends(startAgent(invocation, options)));
  addGossipOptions(agent);
}

/** Adds the gossip options of agents and workers. They take effect only if the cluster uses gossip. */
function addGossipOptions(command: Command): void {
  command
    .option(
      '--address <addresses>',
      'addresses of the machine, best first (default: those that lead to the nodes)',
      parseNames,
    )
    .option(
      '--swim-port <port>',
      `UDP and TCP port for gossip (default: ${SWIM_PORT}, or a free one)`,
      schemaParser(MEMBERSHIP_SETTINGS.SWIM_PORT.schema),
    )
    .option(
      '--relay-peers <addresses>',
      'nodes that relay gossip to a machine that can only dial out',
      schemaParser(MEMBERSHIP_SETTINGS.RELAY_PEERS.schema),
    )
    .option('--show-members', 'print each change of a member that gossip reports');
}
