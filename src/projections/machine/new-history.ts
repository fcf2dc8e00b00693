/** How a log begins a new history, where it goes on from an older copy: in the first entries of a leader's term. */
import { encodeCommand } from '../../log/format/command.ts';
import { BEGIN_HISTORY } from './histories.ts';

export interface NewHistory {
  readonly history: string;
  /** The history of the log if it has no other yet. */
  readonly base: string;
  /** The rules version in force does not know histories, and nobody needs that version any more. */
  readonly raisesRules: boolean;
}

/** The rules version that came with histories. */
const RULES_NEEDED = 2;

/** @param after the last entry that is as it was */
export function historyFrames(wanted: NewHistory | undefined, after: number): readonly Buffer[] {
  if (wanted === undefined) return [];
  const { history, base, raisesRules } = wanted;
  const begin = encodeCommand({ type: BEGIN_HISTORY, data: { history, base, after } });
  if (!raisesRules) return [begin];
  const data = { version: RULES_NEEDED };
  return [encodeCommand({ type: 'raise_rules_version', data }), begin];
}
