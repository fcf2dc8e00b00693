/**
 * What a cluster of a campaign stands in: proxies between processes of one machine, or a network of its own
 * for each.
 *
 * | | `proxy` | `namespaces` |
 * |---|---|---|
 * | needs | nothing | root |
 * | a way that is cut | holds bytes, and gives them out at the end | loses packets; TCP finds out by itself |
 * | dialling over it | is accepted, and nothing comes | gets no answer |
 * | besides | a way that takes time | cables that are pulled or dead, narrow cables |
 */
import type { Begin, FaultKind } from '../faults/nemesis.ts';
import type { Ways } from '../faults/ways.ts';
import type { NodeOptions } from '../processes/node-process.ts';

export const NETWORKS = ['proxy', 'namespaces'] as const;
export type NetworkName = (typeof NETWORKS)[number];

export interface Network {
  readonly ways: Ways;
  /** Faults that only this kind of network knows. */
  readonly faults: Readonly<Record<string, Begin>>;
  /** Returns the options that put a node on this network. */
  locate(id: string): Partial<NodeOptions>;
  close(): Promise<void>;
  /** As much of that as a process that is about to exit can do. */
  abandon(): void;
}

/** What is done to the cables of namespaces. */
export const CABLE_FAULTS: readonly FaultKind[] = [
  { name: 'unplug', reach: 'node', weight: 2 },
  { name: 'down', reach: 'node', weight: 2 },
];
