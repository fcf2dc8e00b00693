/**
 * The shortcut of the two most frequent commands. As a `propose` message, a command costs a node about an eighth less than
 * as a `call`, because it skips routing and headers.
 *
 * The key must belong to a session: an ordinary key is bound to the bytes of its request, which differ between the two forms.
 */
import { JSON_DEPTH_MAX } from '../base/json.ts';

export interface Shortcut {
  readonly type: 'add_work' | 'complete_work';
  /** Added to the fields of the body. Undefined if the body has it. */
  readonly work_id: string | undefined;
}

/** Larger bodies gain nothing. */
const BODY_LENGTH_MAX = 4096;
/** The frame and the message take two levels. */
const BRACKETS_MAX = JSON_DEPTH_MAX - 2;

/** Returns the members of the message behind its key, or undefined if the body has to go as a call. */
export function proposalOf({ type, work_id }: Shortcut, body: string): string | undefined {
  const data = work_id === undefined ? body : withId(work_id, body);
  return data !== undefined && isSafe(body) ? `"type":"${type}","data":${data}` : undefined;
}

function withId(work_id: string, body: string): string | undefined {
  if (body.includes('"work_id"')) return undefined;
  return `{"work_id":${JSON.stringify(work_id)}${body === '{}' ? '' : ','}${body.slice(1)}`;
}

/** The data of a proposal is part of the frame, and a node closes the connection over a frame that it finds malformed. */
function isSafe(body: string): boolean {
  if (body.length > BODY_LENGTH_MAX || !body.startsWith('{')) return false;
  return !body.includes('__proto__') && (body.match(/[[{]/g) as string[]).length <= BRACKETS_MAX;
}
