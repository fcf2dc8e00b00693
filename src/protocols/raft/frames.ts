/** Converts between frames and Raft entries. */
import { indexOf, termOf } from '../../log/format/frame.ts';
import type { TermOpening } from '../engine.ts';
import { decodeMembers, encodeMembers } from '../replica/configuration-entry.ts';
import { encodeNoOp } from '../term-entry.ts';
import type { Entry, FrameMaker } from './core/entry.ts';

/** Converts a stamped frame to an entry. The caller must have validated the frame. */
export function entryOf(frame: Buffer): Entry {
  const term = termOf(frame);
  const index = indexOf(frame);
  const configuration = decodeMembers(frame);
  return configuration === undefined
    ? { term, index, frame }
    : { term, index, frame, configuration };
}

/** Reports whether a frame has been stamped with its index and term. An unstamped frame has term 0. */
export function isStamped(frame: Buffer): boolean {
  return termOf(frame) > 0;
}

/** Creates the frame maker for the entries that the core of `nodeId` appends itself. */
export function createFrameMaker(
  nodeId: string,
  opening: TermOpening = () => [],
  rules?: () => number,
): FrameMaker {
  return {
    opening,
    noOp: (reason) => encodeNoOp(nodeId, reason, rules),
    configuration: encodeMembers,
  };
}
