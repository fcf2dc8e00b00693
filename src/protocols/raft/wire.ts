/**
 * The wire format of Raft messages. The connection has already authenticated the sender, its store and its cluster, so
 * a message contains only the group and its own fields.
 *
 * ```
 *  MessagePack [kind, group id, incarnation, term, …fields in the order below]
 *
 *  0 request_vote            question, pre, transfer, last term, last index
 *  1 request_vote_response   candidate's store, question, pre, granted, stale_member
 *  2 append_entries          previous term, previous index, commit, round, quiesce, eased, concatenated frames
 *  3 append_entries_response round, true, match  |  round, false, previous, conflict term, conflict index
 *  4 install_snapshot        snapshot term, snapshot index, configuration
 *  5 timeout_now             why
 *  6 read_index              round
 *  7 read_index_response     round, index or nil
 *
 *  MessagePack [8, message, message, …]    a batch from any groups, each message a list as above
 * ```
 *
 * For any input, `decodeMessages` returns messages or throws `BadMessage`. Every frame is validated, because a follower
 * stores the frames that it receives.
 */
import { packr } from '../../log/format/command.ts';
import { readFrame } from '../../log/format/frame.ts';
import type { GroupId } from '../../log/format/group.ts';
import type { Entry, EntryId } from './core/entry.ts';
import type { Message } from './core/messages.ts';
import { entryOf } from './frames.ts';
import { BadMessage, Fields } from '../transport/fields.ts';

type Kind = Message['kind'];
type Of<K extends Kind> = Extract<Message, { kind: K }>;

/** The fields that all messages share. They are available before the kind-specific fields are read. */
export interface Envelope {
  readonly from: string;
  readonly store: string;
  readonly to: string;
  readonly term: number;
}

interface Codec<K extends Kind> {
  readonly write: (message: Of<K>) => readonly unknown[];
  readonly read: (fields: Fields, envelope: Envelope) => Of<K>;
}

const CODECS: { readonly [K in Kind]: Codec<K> } = {
  request_vote: {
    write: ({ question, pre, transfer, last }) => [question, pre, transfer, last.term, last.index],
    read: (fields, envelope) => ({
      ...envelope,
      kind: 'request_vote',
      question: fields.uint(),
      pre: fields.flag(),
      transfer: fields.flag(),
      last: readEntryId(fields),
    }),
  },
  request_vote_response: {
    write: ({ asker, question, pre, granted, stale_member }) => [
      asker,
      question,
      pre,
      granted,
      stale_member,
    ],
    read: (fields, envelope) => ({
      ...envelope,
      kind: 'request_vote_response',
      asker: fields.text(),
      question: fields.uint(),
      pre: fields.flag(),
      granted: fields.flag(),
      stale_member: fields.flag(),
    }),
  },
  append_entries: {
    write: ({ previous, commit, round, quiesce, eased, entries }) => [
      previous.term,
      previous.index,
      commit,
      round,
      quiesce,
      eased,
      joinFrames(entries),
    ],
    // The fields are listed explicitly here and in the response, because adding fields to a spread object costs more
    // than the rest of a heartbeat.
    read: (fields, { from, store, to, term }) => {
      const previous = readEntryId(fields);
      return {
        kind: 'append_entries',
        from,
        store,
        to,
        term,
        previous,
        commit: fields.uint(),
        round: fields.uint(),
        quiesce: fields.flag(),
        eased: fields.flag(),
        entries: decodeEntries(fields.bytes(), previous),
      };
    },
  },
  append_entries_response: {
    write: (message) =>
      message.success
        ? [message.round, true, message.match]
        : [message.round, false, message.previous, message.conflict.term, message.conflict.index],
    read: (fields, { from, store, to, term }) => {
      const kind = 'append_entries_response';
      const round = fields.uint();
      if (fields.flag())
        return { kind, from, store, to, term, round, success: true, match: fields.uint() };
      const previous = fields.uint();
      const conflict = readEntryId(fields);
      return { kind, from, store, to, term, round, success: false, previous, conflict };
    },
  },
  install_snapshot: {
    write: ({ snapshot: { term, index, configuration } }) => [term, index, configuration],
    read: (fields, envelope) => ({
      ...envelope,
      kind: 'install_snapshot',
      snapshot: { ...readEntryId(fields), configuration: fields.members() },
    }),
  },
  timeout_now: {
    write: ({ why }) => [why],
    read: (fields, envelope) => ({ ...envelope, kind: 'timeout_now', why: fields.text() }),
  },
  read_index: {
    write: ({ round }) => [round],
    read: (fields, envelope) => ({ kind: 'read_index', round: fields.uint(), ...envelope }),
  },
  read_index_response: {
    write: ({ round, index }) => [round, index ?? null],
    read: (fields, envelope) => ({
      kind: 'read_index_response',
      round: fields.uint(),
      index: fields.optionalUint(),
      ...envelope,
    }),
  },
};

/** The message kinds. The position of a kind in this list is its number on the wire. */
const KINDS = [
  'request_vote',
  'request_vote_response',
  'append_entries',
  'append_entries_response',
  'install_snapshot',
  'timeout_now',
  'read_index',
  'read_index_response',
] as const satisfies readonly Kind[];

const NUMBERS = new Map<Kind, number>(KINDS.map((kind, number) => [kind, number]));

/** The number that marks a batch of messages. It follows the numbers of the kinds. */
const SEVERAL = KINDS.length;

export interface GroupMessage {
  readonly group: GroupId;
  readonly message: Message;
}

/** Encodes one or more messages for the same node. */
export function encodeMessages(messages: readonly GroupMessage[]): Buffer {
  const [first, ...more] = messages.map(valuesOf);
  return packr.pack(more.length === 0 ? first : [SEVERAL, first, ...more]);
}

/** @throws BadMessage if the bytes are not a valid message or batch */
export function decodeMessages(
  bytes: Buffer,
  link: Omit<Envelope, 'term'>,
): readonly GroupMessage[] {
  const fields = Fields.of(bytes);
  const number = fields.uint();
  if (number !== SEVERAL) return [decodeMessage(number, fields, link)];
  return fields.rest().map((each) => decodeMessage(each.uint(), each, link));
}

function valuesOf({ group: { id, incarnation }, message }: GroupMessage): readonly unknown[] {
  // The codec matches the message's kind, but the compiler cannot infer that from the table.
  const write = CODECS[message.kind].write as (message: Message) => readonly unknown[];
  const number = NUMBERS.get(message.kind);
  return [number, id, incarnation, message.term, ...write(message)];
}

function decodeMessage(number: number, fields: Fields, link: Omit<Envelope, 'term'>): GroupMessage {
  const kind = KINDS[number];
  if (kind === undefined) throw new BadMessage('a message of an unknown kind');
  const group = { id: fields.text(), incarnation: fields.uint() };
  const { from, store, to } = link;
  const envelope = { from, store, to, term: fields.uint() };
  return { group, message: CODECS[kind].read(fields, envelope) };
}

function readEntryId(fields: Fields): EntryId {
  return { term: fields.uint(), index: fields.uint() };
}

function joinFrames(entries: readonly Entry[]): Buffer {
  return Buffer.concat(entries.map(({ frame }) => frame));
}

/** Decodes the frames, and checks that they are intact and follow `previous` consecutively. */
function decodeEntries(frames: Buffer, previous: EntryId): Entry[] {
  const entries: Entry[] = [];
  let last = previous;
  for (let offset = 0; offset < frames.length;) {
    const read = readFrame(frames, offset);
    if (read.kind !== 'frame') throw new BadMessage('a damaged frame');
    last = assertFollows(last, entryOf(read.frame));
    entries.push(last as Entry);
    offset = read.next;
  }
  return entries;
}

function assertFollows(before: EntryId, entry: Entry): Entry {
  if (entry.index === before.index + 1 && entry.term >= before.term) return entry;
  throw new BadMessage('entries that do not follow each other');
}
