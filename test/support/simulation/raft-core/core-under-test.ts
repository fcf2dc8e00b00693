/** The interface through which a host drives a core. Tests pass the real core or a copy with a planted bug. */
import type { CoreStatus } from '../../../../src/protocols/raft/core/status.ts';
import type { Entry } from '../../../../src/protocols/raft/core/entry.ts';
import type { CoreOptions, Effects, Input } from '../../../../src/protocols/raft/core/input.ts';

export interface Core {
  step(input: Input, now: number): void;
  take(): Effects;
  entry(index: number): Entry | undefined;
  status(): CoreStatus;
}

export type CoreMaker = (options: CoreOptions, now: number) => Core;
