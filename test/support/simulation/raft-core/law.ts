/** A law is an invariant of the simulation. It observes hosts and disks, never a core's internals, and changes nothing. */
import type {
  Effects,
  Role,
  RequestResult,
  Write,
} from '../../../../src/protocols/raft/core/input.ts';
import type { Entry } from '../../../../src/protocols/raft/core/entry.ts';
import type { Message } from '../../../../src/protocols/raft/core/messages.ts';
import type { CoreRequest } from './request.ts';
import type { Chronicle } from './chronicle.ts';
import type { HostState } from './host-state.ts';
import type { LogImage, Snapshot } from './log-image.ts';

/** The cluster state that a law may read at any time. */
export interface Observed {
  readonly hosts: readonly HostState[];
  readonly chronicle: Chronicle;
  /** The durable log of every store by id, including stores whose disk was wiped. */
  readonly stores: ReadonlyMap<string, LogImage>;
}

export interface Law {
  readonly name: string;
  started?(host: HostState): void;
  became?(host: HostState, role: Role, term: number): void;
  /** Called before the write is added to `host.disk.issued`. */
  wrote?(host: HostState, write: Write): void;
  sent?(host: HostState, message: Message): void;
  /** Called when the host's commit index advances from `from` to `to`. */
  committed?(host: HostState, from: number, to: number): void;
  applied?(host: HostState, entry: Entry): void;
  installed?(host: HostState, snapshot: Snapshot): void;
  asked?(asked: CoreRequest): void;
  settled?(asked: CoreRequest, settled: RequestResult): void;
  /** Called when a read is served at the given applied index. */
  served?(asked: CoreRequest, applied: number): void;
  /** Called after each turn of the host's loop. */
  turned?(host: HostState, effects: Effects): void;
}

export type LawMaker = (observed: Observed, broken: (how: string) => void) => Law;
