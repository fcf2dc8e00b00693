/** A subject is something that log entries are about. It is written `kind:id`, such as `work:w1`. */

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
export const SUBJECT_SYNTAX = `kind:id, such as work:w1; the kinds are ${SUBJECT_KINDS.join(', ')}`;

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

export function splitSubject(subject: Subject): { kind: SubjectKind; id: string } {
  const colon = subject.indexOf(':');
  return { kind: subject.slice(0, colon) as SubjectKind, id: subject.slice(colon + 1) };
}
