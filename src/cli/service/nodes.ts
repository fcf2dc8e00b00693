/** `quorate nodes …` lists the fleet's machines, shows their history, and drains and unbenches them. */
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
import { escapeControls } from '../../base/terminal-text.ts';
import { setServiceAction, type Service, type CommandContext } from '../terminal/connection.ts';
import { formatFields, addListOptions } from '../terminal/listing.ts';
import { setListAction, type WatchableList } from '../terminal/watchable-list.ts';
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
  const nodes = program.command('nodes');
  for (const declare of [addList, addShow, addDraining, addUnbench])
    declare(nodes, { invocation, ends });
}

function addList(nodes: Command, surroundings: CommandContext): void {
  const list = addListOptions(nodes.command('list', { isDefault: true }))
    .description('list the nodes; `quorate nodes` alone does the same')
    .addOption(new Option('--state <state>', 'only nodes in this state').choices(STATES))
    .addHelpText('after', formatExamples('quorate nodes', 'quorate nodes list --state dead'));
  setListAction(list, surroundings, listNodes);
}

type NodeListFlags = { readonly state?: FleetNode['state'] };

function listNodes(service: Service, { state }: NodeListFlags): WatchableList<ListedNode> {
  const which = state === undefined ? {} : { state };
  return {
    each: (options) => service.client.nodes.each(which, options),
    watch: (options) => service.client.nodes.watch(which, options),
    none: 'there are no such nodes',
    unlogged: ['GPU BUSY', 'GPU USED', 'BUSY', 'USED', 'LOAD'],
    titles: [
      'NODE',
      'STATE',
      'SINCE',
      'WORK',
      'ROLES',
      'GPUS',
      'GPU BUSY',
      'GPU USED',
      'CPUS',
      'BUSY',
      'MEMORY',
      'USED',
      'LOAD',
      'VERSION',
    ],
    alignments: [...Array<'left'>(6).fill('left'), ...Array<'right'>(7).fill('right')],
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
        ...gpuLoadOf(node),
        cpus,
        busy,
        memory,
        used,
        formatPercent(node.load_score),
        node.version ?? '-',
      ];
    },
  };
}

/** Formats the CPU and memory load from the last heartbeat. */
function loadOf({ load }: ListedNode): readonly [cpu: string, memory: string] {
  return [formatPercent(load?.cpu_percent), formatPercent(load?.memory_percent)];
}

function gpuLoadOf({ load }: ListedNode): readonly [busy: string, memory: string] {
  return [formatPercent(load?.gpu_percent), formatPercent(load?.gpu_memory_percent)];
}

function formatPercent(share: number | null | undefined): string {
  return typeof share === 'number' ? `${Math.round(share)}%` : '-';
}

/**
 * Formats whether the node gets items: `yes`, `last` or `no`, with the reasons. The level of a node that is gone is out
 * of date, so it is left out.
 */
function formatAcceptsWork(node: FleetNode & Partial<ListedNode>): string {
  const bars = barsOf(node);
  if (isGone(node)) return ['no', ...bars].join(', ');
  const levels = node.level === 'normal' ? [] : [node.level];
  return [verdictOf(bars, levels), ...bars, ...levels].join(', ');
}

function verdictOf(bars: readonly string[], levels: readonly string[]): string {
  if (bars.length > 0) return 'no';
  return levels.length > 0 ? 'last' : 'yes';
}

function isGone({ state }: FleetNode): boolean {
  return state === 'dead' || state === 'left';
}

/** Returns the reasons, besides its state, for which a node gets no items. Earlier releases omit some of the fields. */
function barsOf({
  is_drained,
  held = 0,
  benched_until,
  slowed_until,
}: Partial<ListedNode>): readonly string[] {
  const bars = {
    draining: is_drained === true && held > 0,
    drained: is_drained === true && held === 0,
    benched: typeof benched_until === 'number',
    slowed: typeof slowed_until === 'number',
  };
  return Object.entries(bars).flatMap(([word, applies]) => (applies ? [word] : []));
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
  const lines = [
    ...nodeLines(service, { ...node, held: await heldBy(service, node) }),
    '',
    ...historyLines(screen, history),
  ];
  return { exit: EXIT.fine, data: { ...node, history }, lines };
}

/** Returns 1 if a drained node still holds an item, and 0 otherwise. */
async function heldBy(
  { client, call }: Service,
  { node_id, is_drained }: FleetNode,
): Promise<number> {
  if (!is_drained) return 0;
  const { items } = await client.work.list({ holder: node_id }, { ...call, limit: 1 });
  return items.length;
}

function formatBench({ node_id, benched_until }: FleetNode): string | undefined {
  if (typeof benched_until !== 'number') return undefined;
  return `until ${formatTime(benched_until)}, for failing items that others completed; \`quorate nodes unbench ${node_id}\` ends it`;
}

function nodeLines(
  { screen, now }: Service,
  node: FleetNode & Pick<ListedNode, 'held'>,
): readonly string[] {
  const [gpus, cpus, memory] = resourcesOf(node);
  return formatFields(screen, [
    ['node', node.node_id],
    [
      'state',
      `${node.state} since ${formatTime(node.state_since)} (${formatRelativeTime(node.state_since, now)})`,
    ],
    ['gets work', formatAcceptsWork(node)],
    ['benched', formatBench(node)],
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
  return writeReport(data, await formatReturn(service, id, { is_drained: false }));
}

function addUnbench(nodes: Command, surroundings: CommandContext): void {
  const unbench = addWriteOptions(nodes.command('unbench'))
    .description('let a node that was benched for its failures take work again')
    .argument('<node>')
    .addHelpText('after', formatExamples('quorate nodes unbench gpu-7'));
  setServiceAction(unbench, surroundings, unbenchNode);
}

async function unbenchNode(service: Service, writing: WriteFlags, id: string): Promise<Report> {
  const data = await service.client.nodes.unbench(id, writeCall(service, writing));
  const lifted = { benched_until: null, slowed_until: null };
  return writeReport(data, await formatReturn(service, id, lifted));
}

/**
 * Formats whether a node gets work after a command.
 * @param lifted the fields that the command sets, which a dry run does not store
 */
async function formatReturn(
  { client, call }: Service,
  id: string,
  lifted: Partial<FleetNode>,
): Promise<string> {
  // The command has succeeded, so a failed read must not turn it into an error.
  const known = await client.nodes.get(id, call).catch(() => undefined);
  const reasons = known === undefined ? [] : obstaclesOf({ ...known, ...lifted });
  return reasons.length === 0
    ? `${id} takes work again`
    : `done, but ${id} still gets no work: ${reasons.join(', ')}`;
}

function obstaclesOf(node: FleetNode): readonly string[] {
  return isGone(node) ? [node.state, ...barsOf(node)] : barsOf(node);
}
