/** A law is an invariant of the simulation. It observes messages, disks, entries and responses, and changes nothing. */
import type { EntryJson } from '../../../../src/api/wire/entry.ts';
import type { Command, Entry } from '../../../../src/log/format/command.ts';
import type { GroupId } from '../../../../src/log/format/group.ts';
import type { Outcome } from '../../../../src/projections/state-machine/outcome.ts';
import type { ProposalResponse } from '../../../../src/protocols/group/proposal-response.ts';
import type { Group } from '../../../../src/protocols/group/group.ts';
import type { Trace } from '../../../../src/protocols/raft/core/input.ts';
import type { Message } from '../../../../src/protocols/raft/core/messages.ts';
import type { Operation } from '../../linearizability/history.ts';
import type { MemoryEtcd } from '../../memory-etcd.ts';
import type { Chronicles } from './chronicle.ts';
import type { Life } from './life.ts';
import type { SimulatedNode } from './node.ts';

/** The cluster state that a law may read at any time. */
export interface Observed {
  readonly nodes: readonly SimulatedNode[];
  readonly chronicles: Chronicles;
  /** Returns the operations of all clients, with their results. */
  readonly history: () => readonly Operation[];
  /** The ids of wiped or corrupted stores, which are exempt from durability checks. */
  readonly lostStores: ReadonlySet<string>;
  /** Undefined if the nodes run Raft. */
  readonly etcd?: MemoryEtcd | undefined;
}

/** A frame of the stream, as its client reads it. */
export interface StreamFrame {
  readonly prev: number;
  readonly last: number;
  readonly items: readonly EntryJson[];
}

export interface Applied {
  readonly index: number;
  readonly frame: Buffer;
  /** Undefined if the outcome is no longer in the node's memory. */
  readonly outcome: Uint8Array | undefined;
}

export interface Law {
  readonly name: string;
  opened?(node: SimulatedNode, group: Group): void;
  traced?(node: SimulatedNode, group: GroupId, trace: Trace): void;
  sent?(node: SimulatedNode, group: GroupId, message: Message): void;
  /** Called for each node that applies an entry. */
  applied?(node: SimulatedNode, group: Group, applied: Applied): void;
  /** Called once per entry, when the first node applies it. */
  decided?(group: GroupId, entry: Entry, outcome: Outcome): void;
  /** Called when a node responds to a proposal. */
  answered?(node: SimulatedNode, command: Command, answer: ProposalResponse, group: GroupId): void;
  /** Called when the subscriber, which has read up to `cursor`, receives entries. */
  followed?(cursor: number, frame: StreamFrame): void;
  /** Called when the subscriber receives a progress message. */
  progressed?(cursor: number, covered: number): void;
  /** Called when the subscription ends because the entries before `oldest` are compacted. */
  compacted?(cursor: number, oldest: number): void;
  /** Called at the end of the recovery phase, with the conditions that are still unmet. */
  recovered?(missing: readonly string[]): void;
  /** Called after a graceful stop. */
  stopped?(node: SimulatedNode, life: Life): void;
  stopFailed?(node: SimulatedNode, how: string): void;
  /** Called when a graceful stop times out. */
  stopsNever?(node: SimulatedNode, askedAt: number): void;
  /** Called after a successful recovery, for final checks. */
  ended?(): void;
}

export type LawMaker = (observed: Observed, broken: (how: string) => void) => Law;
