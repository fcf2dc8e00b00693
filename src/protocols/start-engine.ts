/** The options that a group passes to its engine. */
import type { GroupId } from '../log/format/group.ts';
import type { Engine, EngineSink, TermOpening } from './engine.ts';

export interface StartEngine {
  (start: {
    readonly group: GroupId;
    readonly sink: EngineSink;
    readonly applied: number;
    readonly appliedAt: number;
    readonly yieldTurn: () => Promise<void>;
    /** Sees to it that the store holds a snapshot of what is applied. @returns its index */
    readonly takeSnapshot: () => Promise<number>;
    /** Our digest of all outcomes up to an applied index, as hex. */
    readonly digestAt: (index: number) => Promise<string>;
    /** The digest an outcome page begins with; undefined where it is not known here. */
    readonly digestBefore: (page: number) => Promise<Buffer | undefined>;
    /** Whether the whole log is kept. */
    readonly keepsHistory: boolean;
    readonly opening: TermOpening;
  }): Promise<Engine>;
}
