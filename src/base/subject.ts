/** A subject is something that log entries are about. It is written `kind:id`, such as `work:w1`. */
import { parseList } from './quantities.ts';

/** The maximum number of subjects in one search. */
const SUBJECTS_MAX = 100;

export const SUBJECT_KINDS = [
  'work',
  'queue',
  'machine',
  'lock',
  'owner',
  'assignment',
  'job',
  'datacenter',
  'workflow',
  'group',
  'training',
  'webhook',
  'gpu',
] as const;
export type SubjectKind = (typeof SUBJECT_KINDS)[number];
export type Subject = `${SubjectKind}:${string}`;

const KINDS: ReadonlyMap<string, SubjectKind> = new Map([
  ...SUBJECT_KINDS.map((kind) => [kind, kind] as const),
  ['node', 'machine'],
  ['gate', 'machine'],
  ['item', 'work'],
  ['dc', 'datacenter'],
]);

/** Describes the syntax, for help texts and errors. */
export const SUBJECT_SYNTAX = `kind:id, such as work:w1, or up to ${SUBJECTS_MAX} of them between commas; the kinds are ${SUBJECT_KINDS.join(', ')}`;

/** Returns the kind that a word stands for, also for synonyms such as `node`. */
export function parseSubjectKind(word: string): SubjectKind | undefined {
  return KINDS.get(word.toLowerCase());
}

/** Parses `kind:id`. The id may contain colons. Returns undefined if the kind is unknown or the id is empty. */
export function parseSubject(text: string): Subject | undefined {
  const [, word = '', id] = /^([^:]+):(.+)$/.exec(text.trim()) ?? [];
  const kind = parseSubjectKind(word);
  return kind === undefined ? undefined : `${kind}:${id}`;
}

/** Parses subjects with commas between them. Returns undefined if there are none, too many, or an invalid one. */
export function parseSubjects(text: string): readonly Subject[] | undefined {
  const subjects = parseList(text).map(parseSubject);
  const isValid = subjects.length > 0 && subjects.length <= SUBJECTS_MAX;
  return isValid && subjects.every((subject) => subject !== undefined) ? subjects : undefined;
}

export function splitSubject(subject: Subject): { kind: SubjectKind; id: string } {
  const colon = subject.indexOf(':');
  return { kind: subject.slice(0, colon) as SubjectKind, id: subject.slice(colon + 1) };
}
