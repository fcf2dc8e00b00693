/** A refusal of the service in words for a person, with every fault of the request on a line of its own. */
import type { Problem, ProblemCode, RequestFault } from '../../api/wire/problem.ts';
import { CommandFault, EXIT, type Exit } from './exit.ts';
import { harmless } from './text.ts';

/** What is known of a refusal (RFC 9457). */
export type Refusal = Pick<Problem, 'code' | 'detail'> & Partial<Problem>;

/** Its status says "try again", but the node has answered: a group by this name does not exist there. */
const ANSWERED: ReadonlySet<ProblemCode> = new Set(['unknown-group']);

/** What a person at the command line can do. */
const ADVICE: Readonly<Partial<Record<ProblemCode, readonly string[]>>> = {
  diverged: [
    'To go on with `quorate log follow`, delete the bookmark and name the entry with --after.',
  ],
  unauthenticated: ['Pass the token in the variable QUORATE_TOKEN, or with --token.'],
};

/** @param sent the body of the request, for the values of the fields that are at fault */
export function refusedBy(refusal: Refusal, sent?: unknown): CommandFault {
  const { title = refusal.code, detail, errors = [] } = refusal;
  const advice = ADVICE[refusal.code] ?? [];
  const lines = [
    `${title}: ${detail}`,
    ...errors.map((fault) => faultLine(fault, sent)),
    ...advice,
  ];
  return new CommandFault(exitOf(refusal), lines.map(harmless).join('\n  '));
}

function exitOf({ code, status = 0 }: Refusal): Exit {
  return status >= 500 && !ANSWERED.has(code) ? EXIT.unreachable : EXIT.finding;
}

/** Fields of a webhook: what a command prints often ends up in the log of a script. */
const CONFIDENTIAL = /\/(?:url|secret|former_secret)$/;

/** The node repeats simple values, also those of the path and the query. */
function valueOf({ pointer, value }: RequestFault, sent: unknown): unknown {
  return CONFIDENTIAL.test(pointer) ? undefined : (valueAt(sent, pointer) ?? value);
}

function faultLine(fault: RequestFault, sent: unknown): string {
  const { pointer, detail } = fault;
  const value = valueOf(fault, sent);
  const shown = value === undefined ? '' : ` is ${shortened(JSON.stringify(value))}`;
  return `${pointer === '' ? 'the request' : pointer}${shown}: ${detail}`;
}

const VALUE_LETTERS_MAX = 60;

function shortened(text: string): string {
  return text.length <= VALUE_LETTERS_MAX ? text : `${text.slice(0, VALUE_LETTERS_MAX)}…`;
}

/** What a JSON pointer (RFC 6901) leads to. */
function valueAt(value: unknown, pointer: string): unknown {
  const names = pointer.split('/').slice(1);
  return names.reduce<unknown>((inner, name) => memberOf(inner, unescaped(name)), value);
}

function unescaped(name: string): string {
  return name.replaceAll('~1', '/').replaceAll('~0', '~');
}

function memberOf(value: unknown, name: string): unknown {
  if (typeof value !== 'object' || value === null || !Object.hasOwn(value, name)) return undefined;
  return (value as Readonly<Record<string, unknown>>)[name];
}
