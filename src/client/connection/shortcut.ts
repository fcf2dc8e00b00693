/**
 * A fast path for the two most frequent commands. A `propose` message costs a node about an eighth less than a `call`,
 * because it skips routing and headers.
 *
 * The idempotency key must belong to a session. An ordinary key is bound to the bytes of its request, which differ
 * between the two forms.
 */
import { JSON_DEPTH_MAX } from '../../base/json.ts';

export interface Shortcut {
  readonly type: 'add_work' | 'complete_work';
  /** The id to add to the body. Undefined if the body already has one. */
  readonly work_id: string | undefined;
}

/** Larger bodies gain nothing from the shortcut. */
const BODY_LENGTH_MAX = 4096;
/** The frame and the message use two of the allowed nesting levels. */
const BRACKETS_MAX = JSON_DEPTH_MAX - 2;

/** Returns the JSON fields of the message that follow its key, or undefined if the body must be sent as a call. */
export function encodeProposal({ type, work_id }: Shortcut, body: string): string | undefined {
  const data = work_id === undefined ? body : withId(work_id, body);
  return data !== undefined && isSafe(body) ? `"type":"${type}","data":${data}` : undefined;
}

function withId(work_id: string, body: string): string | undefined {
  if (body.includes('"work_id"')) return undefined;
  return `{"work_id":${JSON.stringify(work_id)}${body === '{}' ? '' : ','}${body.slice(1)}`;
}

/**
 * Reports whether the body can be embedded in a frame. A node closes the connection if it considers a frame malformed.
 */
function isSafe(body: string): boolean {
  if (body.length > BODY_LENGTH_MAX || !body.startsWith('{')) return false;
  return !body.includes('__proto__') && (body.match(/[[{]/g) as string[]).length <= BRACKETS_MAX;
}
