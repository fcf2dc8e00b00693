/**
 * The `no_op` entry that begins a term. From rules version 3 it records why the leader changed, and who asked for it.
 *
 * The reason travels from the old leader to the new one as text, in `timeout_now`. An operator's name is a part of that
 * text, so that `GET /v1/raft` shows it, too.
 */
import { encodeCommand } from '../log/format/command.ts';

/** The rules version from which the entries of engines name their actors and reasons. */
export const ATTRIBUTED_SINCE = 3;

/** Matches the end of the reason of a requested transfer. Names of actors contain no spaces. */
const REQUESTED = /: it was asked to, by (\S+)$/;

/** Returns the reason of a transfer that an operator requested. The mode `bully` recognises it by its beginning. */
export function requestedBy(actor: string): string {
  return `it was asked to, by ${actor}`;
}

/**
 * Encodes the first entry of a term.
 * @param rules returns the rules version in force, as far as the new leader has applied its log
 */
export function encodeNoOp(leader_id: string, reason: string | undefined, rules = () => 1): Buffer {
  if (rules() < ATTRIBUTED_SINCE || reason === undefined)
    return encodeCommand({ type: 'no_op', data: { leader_id } });
  return encodeCommand({ type: 'no_op', data: { leader_id, reason }, actor: actorIn(reason) });
}

function actorIn(reason: string): string {
  return REQUESTED.exec(reason)?.[1] ?? 'engine';
}
