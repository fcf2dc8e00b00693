/** Describes the websocket of `/v1/stream`. OpenAPI has no keywords for websockets, so an extension holds it. */
import { CLOSE } from '../stream/connection.ts';
import { NodeFrame } from '../stream/wire/frames.ts';
import { ClientMessage } from '../stream/wire/messages.ts';
import type { JsonSchema, JsonSchemas } from './json-schemas.ts';

export interface WebsocketDescription {
  readonly node: JsonSchema;
  readonly client: JsonSchema;
  /** The meaning of each close code. */
  readonly close_codes: Readonly<Record<string, string>>;
}

/** The codes that the websocket library sends by itself. */
const PROTOCOL_CLOSE_CODES = {
  1002: 'A frame breaks the websocket protocol.',
  1007: 'A text frame is not UTF-8.',
  1009: 'A frame of the client exceeds 1 MiB.',
};

const CLOSE_CODES: Readonly<Record<(typeof CLOSE)[keyof typeof CLOSE], string>> = {
  [CLOSE.internal]: 'The node has failed; its log has the cause. Resume.',
  [CLOSE.badFrame]: 'A frame of the client is not valid. `error` has the cause.',
  [CLOSE.tokenGone]: 'The token was removed, or its role changed.',
  [CLOSE.groupEnded]: 'The group was sealed, destroyed or deleted. Nothing follows.',
  [CLOSE.noProgress]: 'The client has stopped reading, or answers no pings. Resume.',
  [CLOSE.newHistory]: 'A new history has begun. Resume.',
  [CLOSE.compacted]: 'The next entry is no longer kept.',
  [CLOSE.diverged]: 'The position belongs to another log or history.',
  [CLOSE.stopping]: 'The node is stopping, is cut off, or lacks the group. Resume at another node.',
};

/** Adds the frames of both directions to the components, and returns the description that refers to them. */
export function describeWebsocket(schemas: JsonSchemas): WebsocketDescription {
  const [node, client] = [schemas.of(NodeFrame), schemas.of(ClientMessage)];
  for (const union of ['NodeFrame', 'ClientMessage', 'WatchItem'])
    schemas.discriminate(union, 'kind');
  return { node, client, close_codes: { ...PROTOCOL_CLOSE_CODES, ...CLOSE_CODES } };
}
