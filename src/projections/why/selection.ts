/**
 * Selects the facts and refusals of an entry that belong to the story of a subject. An entry may name a subject in
 * passing, such as an item as a dependency or a machine as a candidate. That makes no step.
 */
import { splitSubject, type Subject, type SubjectKind } from '../../base/subject.ts';
import { subjectsOf, subjectsOfFact } from '../subjects.ts';
import { causeInEntry, isOfItem } from './causes.ts';
import {
  type AnyFact,
  type DecidedEntry,
  occurrencesIn,
  type Occurrence,
  resultsOf,
} from './story-log.ts';

/** Returns the subjects to search for. The story of a job includes that of the group with its name. */
export function searchedFor(subject: Subject): readonly Subject[] {
  const { kind, id } = splitSubject(subject);
  return kind === 'job' ? [subject, `group:job/${id}`] : [subject];
}

/** The facts that name a subject of the kind only in passing. */
const IN_PASSING: Partial<Record<SubjectKind, readonly string[]>> = {
  machine: ['work_failed', 'work_retried', 'job_placed'],
  queue: ['work_added', 'work_reserved'],
};

function isAbout(fact: AnyFact, subject: Subject): boolean {
  const { kind, id } = splitSubject(subject);
  if (kind === 'work') return isOfItem(fact, id);
  if (IN_PASSING[kind]?.includes(fact.type) === true) return false;
  const named = subjectsOfFact(fact);
  return searchedFor(subject).some((one) => named.includes(one));
}

/** Reports whether an attempt ended because this machine died or left. The fact names only the item. */
function isLostWith(occurrence: Occurrence, subject: Subject): boolean {
  if (occurrence.fact.type !== 'work_expired') return false;
  return subject === `machine:${String(causeInEntry(occurrence)?.fact['node_id'])}`;
}

/** Returns the refusal of the command, or those of its items, in the form of facts. */
function refusalsOf(decided: DecidedEntry, subject: Subject): readonly AnyFact[] {
  const { entry, outcome } = decided;
  if (outcome.kind !== 'refused')
    return resultsOf(decided)
      .map(({ ok, work_id, code, detail }, position) => ({
        type: 'refused',
        ok,
        work_id,
        code,
        detail,
        position,
      }))
      .filter(({ ok, work_id }) => ok === false && subject === `work:${String(work_id)}`);
  const fact = {
    type: 'refused',
    code: outcome.code,
    detail: outcome.detail,
    work_id: entry.data['work_id'],
  };
  const isAsked = subject.startsWith('work:')
    ? isAbout(fact, subject)
    : subjectsOf(entry, undefined).includes(subject);
  return isAsked ? [fact] : [];
}

/** Returns the occurrences in the order in which they happened. */
export function selectOccurrences(decided: DecidedEntry, subject: Subject): readonly Occurrence[] {
  return [
    ...occurrencesIn(decided, () => true).filter(
      (one) => isAbout(one.fact, subject) || isLostWith(one, subject),
    ),
    ...refusalsOf(decided, subject).map((fact) => ({ ...decided, fact })),
  ].map((one) => withOnlyItem(one, subject));
}

/** Leaves the other items of a purge out of an item's story. */
function withOnlyItem(occurrence: Occurrence, subject: Subject): Occurrence {
  const { kind, id } = splitSubject(subject);
  if (kind !== 'work' || occurrence.fact.type !== 'work_purged') return occurrence;
  return { ...occurrence, fact: { ...occurrence.fact, work_id: id, work_ids: [id] } };
}
