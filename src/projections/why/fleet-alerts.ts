/** The alerts about machines and queues. */
import { formatCount, formatNames, formatNumber } from '../../base/format.ts';
import type { ReadonlyTables } from '../state-machine/projection.ts';
import { isLogOnly, type NodeRow, NODES } from '../nodes/node-table.ts';
import { QUEUES, waitingIn } from '../work-queue/items/queues.ts';
import { type Alert, createAlert } from './alert.ts';

export const MACHINE_ALERTS = ['machines-dead', 'machines-benched', 'machines-disk'] as const;
export type MachineAlert = (typeof MACHINE_ALERTS)[number];

interface MachineRule {
  readonly applies: (row: NodeRow) => boolean;
  /** The end of "gpu-1 …" and of "2 machines …". */
  readonly state: readonly [one: string, many: string];
  readonly detail: string;
  readonly remedy: (first: string) => string;
}

const RULES: Readonly<Record<MachineAlert, MachineRule>> = {
  'machines-dead': {
    applies: ({ state }) => state === 'dead',
    state: ['is dead', 'are dead'],
    detail: 'its heartbeats stopped, and its items go to other machines',
    remedy: (first) =>
      `check the machine and start \`quorate worker\` again; if it is gone for good, \`quorate nodes drain ${first}\` ends this alert`,
  },
  'machines-benched': {
    applies: ({ state, benched_until }) => state === 'alive' && benched_until !== null,
    state: ['is benched', 'are benched'],
    detail: 'it failed items that other machines completed, and gets no work for now',
    remedy: (first) =>
      `\`quorate why machine ${first}\` shows the errors; after the repair, run \`quorate nodes unbench ${first}\``,
  },
  'machines-disk': {
    applies: ({ state, level }) => state === 'alive' && level === 'degraded',
    state: ['has a full disk', 'have full disks'],
    detail: 'more than 90 % of its disk is used, so it gets items last',
    remedy: (first) => `free space on ${first}`,
  },
};

/** Reports whether a row describes a machine, and not only a node of the cluster. */
export function isMachine(row: NodeRow): boolean {
  return row.worker !== null || !isLogOnly(row);
}

/** A drained machine raises no alert, because an operator has taken it out of service. */
export function raisesAlert(row: NodeRow, kind: MachineAlert): boolean {
  return isMachine(row) && !row.is_drained && RULES[kind].applies(row);
}

export function machineAlerts(tables: ReadonlyTables): readonly Alert[] {
  const all = [...tables.of(NODES).select('by_name', [])];
  return MACHINE_ALERTS.flatMap((kind) => {
    const rows = all.filter((row) => raisesAlert(row, kind));
    return rows.length === 0 ? [] : [machineAlert(kind, rows)];
  });
}

function machineAlert(kind: MachineAlert, rows: readonly NodeRow[]): Alert {
  const { state, detail, remedy } = RULES[kind];
  const names = rows.map(({ node_id }) => node_id);
  const first = String(names[0]);
  const at = rows.reduce((newest, row) => Math.max(newest, row.state_since), 0);
  return createAlert(kind, {
    about: 'machines',
    count: rows.length,
    ...(rows.length === 1
      ? { summary: `${first} ${state[0]}`, detail }
      : {
          summary: `${formatCount(rows.length, 'machine')} ${state[1]}`,
          detail: formatNames(names, 8),
        }),
    remedy: remedy(first),
    ...(kind === 'machines-dead' && { at }),
  });
}

export function queueAlerts(tables: ReadonlyTables): readonly Alert[] {
  const full = [...tables.of(QUEUES).select('by_name', [])].filter(
    ({ level }) => level === 'reject',
  );
  return full.map(({ queue, soft }) =>
    createAlert(
      'queue-full',
      {
        about: 'queue',
        count: waitingIn(tables, queue),
        summary: `the queue ${queue} is full`,
        detail: `it refuses new items until fewer than ${formatNumber(soft)} wait`,
        remedy: `add workers, or raise its limits with \`PUT /v1/queues/${queue}\``,
        queue,
      },
      queue,
    ),
  );
}
