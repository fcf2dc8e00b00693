/** The parts that the list of machines and the page of one machine share. */
import type { JSX } from 'preact';
import type { FleetMachine } from '../../api/responses/overview.ts';
import { send } from '../api.ts';
import { Action, WorkLink } from '../components.tsx';
import { formatElapsed } from '../format.ts';
import { shownTime } from '../moment.ts';
import { linkTo } from '../route.ts';
import { useHasRole } from '../session.tsx';
import './machines.css';

interface OfMachine {
  readonly machine: FleetMachine;
}

export function gpusOf({ gpu_use, gpu_model }: FleetMachine): string {
  return gpu_use.length === 0 ? '–' : `${gpu_use.length} × ${gpu_model ?? 'GPU'}`;
}

function isOutOfService({ condition, is_drained, benched_until }: FleetMachine): boolean {
  return ['dead', 'left'].includes(condition) || is_drained || benched_until !== null;
}

type Item = FleetMachine['items'][number];

function ItemBox({ item }: { readonly item: Item }): JSX.Element {
  const { work_id, queue, gpu_milli, gpus, claimed_at } = item;
  return (
    <a
      href={linkTo('work', work_id)}
      title={`${work_id} in ${queue}, for ${formatElapsed(shownTime() - claimed_at)}`}
      style={{ width: `${Math.min(100, gpu_milli / 10)}%` }}
    >
      <bdi>{gpus.length > 1 ? `${work_id} (${gpus.length} GPUs)` : work_id}</bdi>
    </a>
  );
}

function UnusedGpu({ machine }: OfMachine): JSX.Element {
  if (!isOutOfService(machine)) return <span class="gpu free">free</span>;
  return (
    <span class="gpu unavailable">
      <span class="unseen">unavailable</span>
    </span>
  );
}

/** Renders nothing for the further GPUs of an item, because the box of its first GPU spans them. */
function UsedGpu({ machine, gpu }: OfMachine & { readonly gpu: number }): JSX.Element | null {
  const items = machine.items.filter(({ gpus }) => gpus.includes(gpu));
  const { gpus = [gpu] } = { ...items[0] };
  if (gpus[0] !== gpu) return null;
  return (
    <span class="gpu" style={{ '--gpus': gpus.length }}>
      {items.map((item) => (
        <ItemBox key={item.work_id} item={item} />
      ))}
    </span>
  );
}

/** The log does not record which device a worker chose. */
export function GpuOrderNote({ isShown }: { readonly isShown: boolean }): JSX.Element | null {
  if (!isShown) return null;
  return (
    <p class="soft footnote">GPUs are drawn in the order of the claims, not by device number.</p>
  );
}

/** Renders a box for each GPU, filled by the items that run on it. */
export function GpuBoxes({ machine }: OfMachine): JSX.Element {
  return (
    <span class="gpu-boxes">
      {machine.gpu_use.map((milli, gpu) =>
        milli === 0 ? (
          <UnusedGpu key={gpu} machine={machine} />
        ) : (
          <UsedGpu key={gpu} machine={machine} gpu={gpu} />
        ),
      )}
    </span>
  );
}

const NAMED_MAX = 4;

/** Renders the GPUs of a machine, and names its first items that need none. */
export function WhatRuns({ machine }: OfMachine): JSX.Element {
  const others = machine.items.filter(({ gpus }) => gpus.length === 0);
  return (
    <span class="what-runs">
      <GpuBoxes machine={machine} />
      {others.slice(0, NAMED_MAX).map(({ work_id }) => (
        <WorkLink key={work_id} id={work_id} />
      ))}
      {others.length > NAMED_MAX && '…'}
    </span>
  );
}

const HIGH_PERCENT = 90;

/** Renders a figure from the last heartbeat. */
export function loadCell(label: string, percent: number | null | undefined): JSX.Element | '–' {
  if (typeof percent !== 'number') return '–';
  return (
    <span class={`load ${percent > HIGH_PERCENT && label !== 'GPU' ? 'warn' : 'plain'}`}>
      {Math.round(percent)} %<progress aria-label={label} value={percent} max={100} />
    </span>
  );
}

export function MachineActions({ machine }: OfMachine): JSX.Element | null {
  if (!useHasRole('operator')) return null;
  const { node_id, is_drained, benched_until } = machine;
  const propose = (type: string) => () => send('POST', '/v1/commands', { type, data: { node_id } });
  return (
    <span class="machine-actions">
      {benched_until !== null && <Action act={propose('unbench_node')}>Unbench</Action>}
      {is_drained ? (
        <Action act={propose('undrain_node')}>Undrain</Action>
      ) : (
        <Action act={propose('drain_node')}>Drain</Action>
      )}
    </span>
  );
}
