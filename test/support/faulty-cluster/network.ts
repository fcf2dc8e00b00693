/**
 * The network of a campaign: proxies between processes, or a network namespace for each node.
 *
 * | | `proxy` | `namespaces` |
 * |---|---|---|
 * | needs | nothing | root |
 * | a cut link | buffers bytes until it heals | drops packets |
 * | connecting over it | succeeds, but no data arrives | times out |
 * | other faults | latency | unplugged cables, disabled interfaces, low bandwidth |
 */
import type { Begin, FaultKind } from '../faults/nemesis.ts';
import type { Ways } from '../faults/ways.ts';
import type { NodeOptions } from '../processes/node-process.ts';

export const NETWORKS = ['proxy', 'namespaces'] as const;
export type NetworkName = (typeof NETWORKS)[number];

export interface Network {
  readonly ways: Ways;
  /** Faults that only this kind of network supports. */
  readonly faults: Readonly<Record<string, Begin>>;
  /** Returns the options that put a node on this network. */
  locate(id: string): Partial<NodeOptions>;
  close(): Promise<void>;
  /** The synchronous part of `close`, for exit handlers. */
  abandon(): void;
}

/** Faults of the virtual cables of namespaces. */
export const CABLE_FAULTS: readonly FaultKind[] = [
  { name: 'unplug', reach: 'node', weight: 2 },
  { name: 'down', reach: 'node', weight: 2 },
];
