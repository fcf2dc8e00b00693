/**
 * What a client says on the stream: a frame of text holds one message or an array of them.
 *
 * ```
 * {"kind":"propose","ref":7,"type":"add_work","data":{…},"key":"…"}          a retry mark is one of
 * {"kind":"propose","ref":8,"type":"add_work","data":{…},"session":3,"seq":1}   key, or session and seq
 * {"kind":"get","ref":9,"path":"/v1/locks/a?consistency=local"}              as over HTTP
 * {"kind":"call","ref":10,"method":"POST","path":"/v1/work/claim","headers":{…},"body":"…"}
 * {"kind":"abandon","ref":10}                                                nobody waits for this call any more
 * ```
 */
import { z } from 'zod';
import type { RequestFault } from '../wire/problem.ts';
import { below, malformed, noSuchField, pointerTo } from '../validation/field-errors.ts';
import { ANYTHING, memberOf, outlineOf } from '../validation/outline.ts';
import { parse } from '../validation/parse.ts';
import { CALL_METHODS } from '../endpoint/call-router.ts';
import { readJson } from '../../base/json.ts';

const FRAME_MESSAGES_MAX = 1000;

const REF_LENGTH_MAX = 128;
const TYPE_LENGTH_MAX = 128;
const KEY = /^[\x21-\x7e]{1,128}$/;
const HEADER_NAME = /^[a-z0-9-]+$/;
const WELL_FORMED = /^[^\ud800-\udfff]*$/u;

const PATH_LENGTH_MAX = 4096;

/** The caller's name for a message; its answer carries it. */
const REF = z.union([z.string().max(REF_LENGTH_MAX), z.int()]);

/** Other members are kept, so that only their message is refused, not the frame. */
const PROPOSE = z.looseObject({
  kind: z.literal('propose'),
  ref: REF,
  type: z.string().max(TYPE_LENGTH_MAX),
  data: z.unknown(),
  key: z.string().regex(KEY).optional(),
  session: z.int().min(1).optional(),
  seq: z.int().min(1).optional(),
});

/** Half a mark would be none: a retry would be done twice. */
const MARKED = PROPOSE.refine(
  ({ key, session, seq }) =>
    (session === undefined) === (seq === undefined) && (key === undefined || session === undefined),
  { message: 'send either key, or both session and seq' },
);

const GET = z.looseObject({
  kind: z.literal('get'),
  ref: REF,
  /** With its query. */
  path: z.string().max(PATH_LENGTH_MAX),
});

const CALL = z.looseObject({
  kind: z.literal('call'),
  ref: REF,
  method: z.enum(CALL_METHODS),
  /** With its query. */
  path: z.string().max(PATH_LENGTH_MAX),
  /** Their names are in lower case, so that no header can be there twice. */
  headers: z.record(z.string().regex(HEADER_NAME), z.string()).default({}),
  /** As text: a key is recognised by these bytes, whichever way its command comes. */
  body: z
    .string()
    .regex(WELL_FORMED, 'the text holds half a character; cut it between characters')
    .optional(),
});

const ABANDON = z.object({ kind: z.literal('abandon'), ref: REF });

const MESSAGE = z.discriminatedUnion('kind', [MARKED, GET, CALL, ABANDON]);

export type Ref = z.output<typeof REF>;
export type Propose = z.output<typeof PROPOSE>;
export type Get = z.output<typeof GET>;
export type Call = z.output<typeof CALL>;
export type Message = Propose | Get | Call | z.output<typeof ABANDON>;

/** A message that is answered. */
export type Asking = Propose | Get | Call;

const OUTLINES = { propose: outlineOf(PROPOSE), get: outlineOf(GET), call: outlineOf(CALL) };

/** The first member that means nothing, such as another name for `key`. */
export function unknownMember(message: Asking): RequestFault | undefined {
  const outline = OUTLINES[message.kind];
  for (const name in message)
    if (memberOf(outline, name) === ANYTHING)
      return { pointer: pointerTo([name]), code: 'unknown', detail: noSuchField(name, outline, 0) };
  return undefined;
}

export interface MessagesRead {
  readonly kind: 'messages';
  readonly messages: readonly Message[];
  readonly isArray: boolean;
}

type FrameRead = MessagesRead | { readonly kind: 'bad'; readonly faults: readonly RequestFault[] };

/** Reads a frame of text. Never throws. */
export function readFrameText(text: string): FrameRead {
  const read = readJson(text);
  if (read.kind === 'malformed') return { kind: 'bad', faults: [malformed(read)] };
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

/** Fields of plain messages. Whatever does not pass here is for the schema to judge. */
const PLAIN: Readonly<Record<Asking['kind'], readonly Passes[]>> = {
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

/** Tells by a few comparisons what the schema would take ten times as long for. */
function isPlain(value: unknown): value is Asking {
  return (
    isObject(value) &&
    isAsking(value['kind']) &&
    PLAIN[value['kind']].every((passes) => passes(value))
  );
}

function isAsking(kind: unknown): kind is Asking['kind'] {
  return kind === 'propose' || kind === 'get' || kind === 'call';
}

function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null;
}

function readMessages(values: readonly unknown[], isArray: boolean): FrameRead {
  return values.every(isPlain)
    ? { kind: 'messages', messages: values, isArray }
    : judged(values, isArray);
}

/** What the schema makes of them. */
function judged(values: readonly unknown[], isArray: boolean): FrameRead {
  const messages: Message[] = [];
  for (const [place, value] of values.entries()) {
    const read = parse(MESSAGE, value, below(isArray ? `/${place}` : ''));
    if (read.kind === 'faults') return { kind: 'bad', faults: read.faults };
    messages.push(read.value);
  }
  return { kind: 'messages', messages, isArray };
}
