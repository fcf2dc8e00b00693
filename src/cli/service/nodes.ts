/** `quorate nodes …` lists the fleet's machines, shows their history, and drains them. */
import { type Command, Option } from 'commander';
import type { FleetNode, ListedNode, NodeEvent } from '../../client/client.ts';
import { CommandError, EXIT } from '../terminal/exit.ts';
import { type ExitCallback, formatExamples } from '../terminal/declare.ts';
import type { Invocation, Screen } from '../terminal/screen.ts';
import {
  formatColumns,
  formatRelativeTime,
  formatNumber,
  formatTime,
  formatSize,
} from '../terminal/layout.ts';
import type { Report } from '../terminal/report.ts';
import { escapeControls } from '../terminal/text.ts';
import { setServiceAction, type Service, type CommandContext } from '../terminal/connection.ts';
import {
  formatFields,
  listCall,
  listReport,
  type ListFlags,
  addListOptions,
} from '../terminal/listing.ts';
import {
  writeCall,
  addWriteOptions,
  type WriteFlags,
  writeReport,
} from '../terminal/write-options.ts';

const MIB = 2 ** 20;
/** The node states of the API. */
const STATES = ['alive', 'suspect', 'dead', 'left'] as const;

export function addNodeCommands(
  program: Command,
  invocation: Invocation,
  ends: ExitCallback,
): void {
  const nodes = program
    .command('nodes')
    .description('list the machines of the fleet, and take them out of service');
  for (const declare of [addList, addShow, addDraining]) declare(nodes, { invocation, ends });
}

function addList(nodes: Command, surroundings: CommandContext): void {
  const list = addListOptions(nodes.command('list', { isDefault: true }))
    .description('list the nodes; `quorate nodes` alone does the same')
    .addOption(new Option('--state <state>', 'only nodes in this state').choices(STATES))
    .addHelpText('after', formatExamples('quorate nodes', 'quorate nodes list --state dead'));
  setServiceAction(list, surroundings, listNodes);
}

type NodeListFlags = ListFlags & { readonly state?: FleetNode['state'] };

function listNodes(service: Service, options: NodeListFlags): Promise<Report> {
  const which = options.state === undefined ? {} : { state: options.state };
  const items = service.client.nodes.each(which, listCall(service, options));
  return listReport(service, items, options, {
    none: 'there are no such nodes',
    titles: [
      'NODE',
      'STATE',
      'SINCE',
      'WORK',
      'ROLES',
      'GPUS',
      'CPUS',
      'BUSY',
      'MEMORY',
      'USED',
      'VERSION',
    ],
    alignments: [...Array<'left'>(6).fill('left'), ...Array<'right'>(4).fill('right')],
    row: (node) => {
      const [gpus, cpus, memory] = resourcesOf(node);
      const [busy, used] = loadOf(node);
      return [
        node.node_id,
        node.state,
        formatRelativeTime(node.state_since, service.now),
        formatAcceptsWork(node),
        node.roles.join(', ') || '-',
        gpus,
        cpus,
        busy,
        memory,
        used,
        node.version ?? '-',
      ];
    },
  });
}

/** Formats the CPU and memory load from the last heartbeat. Only the leader has these figures. */
function loadOf({ load }: ListedNode): readonly [cpu: string, memory: string] {
  if (load === null) return ['-', '-'];
  return [`${Math.round(load.cpu_percent)}%`, `${Math.round(load.memory_percent)}%`];
}

/** Formats whether the node accepts new work and, if not, the reasons. */
function formatAcceptsWork({ can_accept_jobs, is_drained, level }: FleetNode): string {
  if (can_accept_jobs) return 'yes';
  const reasons = [is_drained ? 'drained' : '', level === 'normal' ? '' : level];
  return ['no', ...reasons.filter((reason) => reason !== '')].join(', ');
}

function resourcesOf(node: FleetNode): readonly [gpus: string, cpus: string, memory: string] {
  const { gpu_count, cpu_milli, memory_mib } = node;
  return [
    unlessNone(gpu_count, `${gpu_count}x${node.gpu_model ?? 'GPU'}`),
    unlessNone(cpu_milli, formatNumber(cpu_milli / 1000)),
    unlessNone(memory_mib, formatSize(memory_mib * MIB)),
  ];
}

function unlessNone(amount: number, words: string): string {
  return amount === 0 ? '-' : words;
}

function addShow(nodes: Command, surroundings: CommandContext): void {
  const show = nodes
    .command('show')
    .description('show a node and its latest changes')
    .argument('<node>')
    .addHelpText(
      'after',
      formatExamples('quorate nodes show gpu-7', 'quorate nodes show gpu-7 -o json'),
    );
  setServiceAction(show, surroundings, showNode);
}

async function showNode(service: Service, _options: object, id: string): Promise<Report> {
  const { client, call, screen } = service;
  const node = await client.nodes.get(id, call);
  if (node === undefined)
    throw new CommandError(
      EXIT.finding,
      `there is no node ${id}; \`quorate nodes list\` shows those that exist`,
    );
  const { items: history } = await client.nodes.history(id, call);
  const lines = [...nodeLines(service, node), '', ...historyLines(screen, history)];
  return { exit: EXIT.fine, data: { ...node, history }, lines };
}

function nodeLines({ screen, now }: Service, node: FleetNode): readonly string[] {
  const [gpus, cpus, memory] = resourcesOf(node);
  return formatFields(screen, [
    ['node', node.node_id],
    [
      'state',
      `${node.state} since ${formatTime(node.state_since)} (${formatRelativeTime(node.state_since, now)})`,
    ],
    ['gets work', formatAcceptsWork(node)],
    ['roles', node.roles.join(', ')],
    ['resources', `GPUs ${gpus}, CPUs ${cpus}, memory ${memory}`],
    ['addresses', node.addresses.join(', ')],
    ['datacenter', node.datacenter ?? undefined],
    ['version', node.version ?? undefined],
  ]);
}

function historyLines(screen: Screen, history: readonly NodeEvent[]): readonly string[] {
  const head = ['ENTRY', 'TIME', 'WHAT', 'BY'].map((title) => screen.paint('dim', title));
  const rows = history.map(({ index, at, what, actor, observers }) => [
    formatNumber(index),
    formatTime(at),
    what,
    escapeControls(observers.length === 0 ? (actor ?? '-') : `seen by ${observers.join(', ')}`),
  ]);
  return formatColumns([head, ...rows], ['right']);
}

function addDraining(nodes: Command, surroundings: CommandContext): void {
  const drain = addWriteOptions(nodes.command('drain'))
    .description('give a node no new work; it finishes the work it has')
    .argument('<node>')
    .addHelpText('after', formatExamples('quorate nodes drain gpu-7'));
  setServiceAction(drain, surroundings, drainNode);
  const undrain = addWriteOptions(nodes.command('undrain'))
    .description('let a drained node take work again')
    .argument('<node>')
    .addHelpText('after', formatExamples('quorate nodes undrain gpu-7'));
  setServiceAction(undrain, surroundings, undrainNode);
}

async function drainNode(service: Service, writing: WriteFlags, id: string): Promise<Report> {
  const data = await service.client.nodes.drain(id, writeCall(service, writing));
  return writeReport(
    data,
    `${id} is drained; \`quorate work list --holder ${id}\` shows what it still has`,
  );
}

async function undrainNode(service: Service, writing: WriteFlags, id: string): Promise<Report> {
  const data = await service.client.nodes.undrain(id, writeCall(service, writing));
  return writeReport(data, `${id} takes work again`);
}
