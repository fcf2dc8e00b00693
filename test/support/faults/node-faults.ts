/**
 * The process and network faults that `nemesis.ts` can inject into a real cluster.
 *
 * | name | reach | |
 * |---|---|---|
 * | kill | node | SIGKILL; started again at the end |
 * | freeze | node | SIGSTOP, SIGCONT at the end |
 * | isolate | node | all traffic to and from the node is held |
 * | split | pair | the two nodes reach only each other |
 * | deafen | pair | traffic from the first node to the second is held |
 * | cut | pair | connections between the two nodes are refused |
 * | slow | node | outgoing traffic is delayed by 200 ms, or throttled |
 *
 * `proxy.ts` and `namespace-ways.ts` define how traffic is held and refused.
 */
import type { Begin, FaultKind } from './nemesis.ts';
import { type Condition, HELD, OPEN } from './proxy.ts';
import type { Ways } from './ways.ts';

/** Controls the process of a node. */
export interface Operated {
  kill(): Promise<unknown>;
  /** Starts the node unless it is running, and resolves when it serves requests. */
  start(): Promise<unknown>;
  freeze(): Promise<void>;
  thaw(): void;
}

/** A node's process, by the node's id. */
export type Operator = (id: string) => Operated;

const SLOW_MS = 200;

export const NODE_FAULTS: readonly FaultKind[] = [
  { name: 'kill', reach: 'node', weight: 3 },
  { name: 'freeze', reach: 'node', weight: 3 },
];

export const NETWORK_FAULTS: readonly FaultKind[] = [
  { name: 'isolate', reach: 'node', weight: 3 },
  { name: 'split', reach: 'pair', weight: 2 },
  { name: 'deafen', reach: 'pair', weight: 2 },
  { name: 'cut', reach: 'pair', weight: 2 },
  { name: 'slow', reach: 'node', weight: 1 },
];

export function nodeFaults(operated: Operator): Readonly<Record<string, Begin>> {
  return {
    kill: async (id = '') => {
      const node = operated(id);
      await node.kill();
      return async () => void (await node.start());
    },
    freeze: async (id = '') => {
      const node = operated(id);
      await node.freeze();
      return () => node.thaw();
    },
  };
}

export function networkFaults(ways: Ways): Readonly<Record<string, Begin>> {
  /** Sets the conditions of the traffic between the given nodes and all others. */
  const around = async (
    some: readonly string[],
    outgoing: Condition,
    incoming: Condition,
  ): Promise<void> => {
    for (const id of some)
      for (const other of ways.ids.filter((one) => !some.includes(one))) {
        await ways.set(id, other, outgoing);
        await ways.set(other, id, incoming);
      }
  };
  return {
    isolate: async (id = '') => {
      await around([id], HELD, HELD);
      return () => around([id], OPEN, OPEN);
    },
    split: async (...two) => {
      await around(two, HELD, HELD);
      return () => around(two, OPEN, OPEN);
    },
    slow: async (id = '') => {
      await around([id], { kind: 'slow', milliseconds: SLOW_MS }, OPEN);
      return () => around([id], OPEN, OPEN);
    },
    deafen: async (from = '', to = '') => {
      await ways.set(from, to, HELD);
      return () => ways.set(from, to, OPEN);
    },
    cut: async (one = '', other = '') => {
      await ways.cut(one, other);
      return () => ways.healBetween(one, other);
    },
  };
}
