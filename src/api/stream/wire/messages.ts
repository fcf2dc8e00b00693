/**
 * Parses the messages that a client sends on the stream. A text frame holds one message or an array of messages.
 *
 * ```
 * {"kind":"propose","ref":7,"type":"add_work","data":{…},"key":"…"}              deduplicated by key
 * {"kind":"propose","ref":8,"type":"add_work","data":{…},"session":3,"seq":1}    deduplicated by session and seq
 * {"kind":"get","ref":9,"path":"/v1/locks/a?consistency=local"}                  the same path as over HTTP
 * {"kind":"call","ref":10,"method":"POST","path":"/v1/work/claim","headers":{…},"body":"…"}
 * {"kind":"abandon","ref":10}                                                    the client stops waiting for this call
 * {"kind":"resume","position":{…}}                                               with `group=job/*&after=position`
 * ```
 */
import { z } from 'zod';
import type { FieldError } from '../../wire/problem.ts';
import {
  locateUnder,
  malformedJsonError,
  noSuchField,
  pointerTo,
} from '../../validation/field-errors.ts';
import { ANYTHING, memberOf, outlineOf } from '../../validation/outline.ts';
import { parse } from '../../validation/parse.ts';
import { CALL_METHODS } from '../../endpoint/call-router.ts';
import { RESUME } from './job-frames.ts';
import { readJson } from '../../../base/json.ts';

const FRAME_MESSAGES_MAX = 1000;

const REF_LENGTH_MAX = 128;
const TYPE_LENGTH_MAX = 128;
const KEY = /^[\x21-\x7e]{1,128}$/;
const HEADER_NAME = /^[a-z0-9-]+$/;
const WELL_FORMED = /^[^\ud800-\udfff]*$/u;

const PATH_LENGTH_MAX = 4096;

export const REF = z
  .union([z.string().max(REF_LENGTH_MAX), z.int()])
  .describe('The id that the client gives the message. The response repeats it.');
const PATH = z.string().max(PATH_LENGTH_MAX).describe('The path, including the query string.');
const KIND = 'The kind of message.';

/** Unknown fields pass this schema, so that they fail only their own message and not the whole frame. */
const PROPOSE = z.looseObject({
  kind: z.literal('propose').describe(KIND),
  ref: REF,
  type: z.string().max(TYPE_LENGTH_MAX).describe('The name of the command.'),
  data: z.unknown().describe('The fields of the command.'),
  key: z.string().regex(KEY).optional().describe('The idempotency key.'),
  session: z.int().min(1).optional().describe('In place of `key`, a session of `open_session`.'),
  seq: z.int().min(1).optional().describe('The number of the command within `session`.'),
});

/** Requires `session` and `seq` together, and not with `key`. With only one of them, a retry would be applied twice. */
const MARKED = PROPOSE.refine(
  ({ key, session, seq }) =>
    (session === undefined) === (seq === undefined) && (key === undefined || session === undefined),
  { message: 'send either key, or both session and seq' },
).meta({ id: 'ProposeMessage', description: 'A command. It gets `proposed` or `refused`.' });

const GET = z
  .looseObject({
    kind: z.literal('get').describe(KIND),
    ref: REF,
    path: PATH,
  })
  .meta({ id: 'GetMessage', description: 'A read. It gets `got` or `refused`.' });

const CALL = z
  .looseObject({
    kind: z.literal('call').describe(KIND),
    ref: REF,
    method: z.enum(CALL_METHODS).describe('The HTTP method.'),
    path: PATH,
    /** Header names must be lower case, so that a header cannot appear twice. */
    headers: z
      .record(z.string().regex(HEADER_NAME), z.string())
      .default({})
      .describe('The headers, with names in lower case.'),
    /** The body as a string, so that the idempotency fingerprint covers the same bytes as over HTTP. */
    body: z
      .string()
      .regex(WELL_FORMED, 'the text holds half a character; cut it between characters')
      .optional()
      .describe('The text that HTTP would carry.'),
  })
  .meta({
    id: 'CallMessage',
    description: 'A write of the HTTP API. It gets `answered` or `refused`.',
  });

const ABANDON = z
  .object({
    kind: z.literal('abandon').describe(KIND),
    ref: REF.describe('The `ref` of the call.'),
  })
  .meta({
    id: 'AbandonMessage',
    description: 'The client stops waiting for a call, which is then answered at once.',
  });

export const ClientMessage = z
  .discriminatedUnion('kind', [MARKED, GET, CALL, ABANDON, RESUME])
  .meta({
    id: 'ClientMessage',
    description: `A message of the client. A text frame holds one, or an array of up to ${FRAME_MESSAGES_MAX}.`,
  });

export type Ref = z.output<typeof REF>;
export type Propose = z.output<typeof PROPOSE>;
export type Get = z.output<typeof GET>;
export type Call = z.output<typeof CALL>;
export type Message = Propose | Get | Call | z.output<typeof ABANDON | typeof RESUME>;

/** A message that gets a response. */
export type RequestMessage = Propose | Get | Call;

const OUTLINES = { propose: outlineOf(PROPOSE), get: outlineOf(GET), call: outlineOf(CALL) };

/** Returns an error for the first unknown field of a message, such as a misspelled `key`. */
export function unknownMember(message: RequestMessage): FieldError | undefined {
  const outline = OUTLINES[message.kind];
  for (const name in message)
    if (memberOf(outline, name) === ANYTHING)
      return { pointer: pointerTo([name]), code: 'unknown', detail: noSuchField(name, outline, 0) };
  return undefined;
}

export interface ParsedFrame {
  readonly kind: 'messages';
  readonly messages: readonly Message[];
  readonly isArray: boolean;
}

type FrameRead = ParsedFrame | { readonly kind: 'bad'; readonly faults: readonly FieldError[] };

/** Parses a text frame. Never throws. */
export function parseFrameText(text: string): FrameRead {
  const read = readJson(text);
  if (read.kind === 'malformed') return { kind: 'bad', faults: [malformedJsonError(read)] };
  const { value } = read;
  if (!Array.isArray(value)) return readMessages([value], false);
  return value.length > FRAME_MESSAGES_MAX
    ? bad('too-big', `a frame holds at most ${FRAME_MESSAGES_MAX} messages; split it`)
    : readMessages(value, true);
}

function bad(code: string, detail: string): FrameRead {
  return { kind: 'bad', faults: [{ pointer: '', code, detail }] };
}

type Passes = (message: Readonly<Record<string, unknown>>) => boolean;

const hasRef: Passes = ({ ref }) =>
  Number.isSafeInteger(ref) || (typeof ref === 'string' && ref.length <= REF_LENGTH_MAX);

const hasPath: Passes = ({ path }) => typeof path === 'string' && path.length <= PATH_LENGTH_MAX;

const areHeaders: Passes = (headers) =>
  Object.keys(headers).every((name) => HEADER_NAME.test(name) && typeof headers[name] === 'string');

/** Fast-path checks for each kind of message. A message that fails them is parsed with the full schema. */
const PLAIN: Readonly<Record<RequestMessage['kind'], readonly Passes[]>> = {
  propose: [
    hasRef,
    ({ type }) => typeof type === 'string' && type.length <= TYPE_LENGTH_MAX,
    ({ data }) => typeof data === 'object',
    ({ key }) => key === undefined || (typeof key === 'string' && KEY.test(key)),
    ({ session, seq }) => session === undefined && seq === undefined,
  ],
  get: [hasRef, hasPath],
  call: [
    hasRef,
    hasPath,
    ({ method }) => (CALL_METHODS as readonly unknown[]).includes(method),
    ({ headers }) => isObject(headers) && !Array.isArray(headers) && areHeaders(headers),
    ({ body }) => typeof body === 'string' && WELL_FORMED.test(body),
  ],
};

/** Reports whether a message passes the fast-path checks, which are about ten times faster than the schema. */
function isPlain(value: unknown): value is RequestMessage {
  return (
    isObject(value) &&
    isRequestKind(value['kind']) &&
    PLAIN[value['kind']].every((passes) => passes(value))
  );
}

function isRequestKind(kind: unknown): kind is RequestMessage['kind'] {
  return kind === 'propose' || kind === 'get' || kind === 'call';
}

function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null;
}

function readMessages(values: readonly unknown[], isArray: boolean): FrameRead {
  return values.every(isPlain)
    ? { kind: 'messages', messages: values, isArray }
    : parseWithSchema(values, isArray);
}

/** Parses the messages with the full schema. */
function parseWithSchema(values: readonly unknown[], isArray: boolean): FrameRead {
  const messages: Message[] = [];
  for (const [place, value] of values.entries()) {
    const read = parse(ClientMessage, value, locateUnder(isArray ? `/${place}` : ''));
    if (read.kind === 'faults') return { kind: 'bad', faults: read.faults };
    messages.push(read.value);
  }
  return { kind: 'messages', messages, isArray };
}
