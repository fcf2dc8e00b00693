/** Formats an error response of the service for the user, with one line for each invalid field of the request. */
import type { Problem, ProblemCode, FieldError } from '../../api/wire/problem.ts';
import { CommandError, EXIT, type Exit } from './exit.ts';
import { escapeControls } from '../../base/terminal-text.ts';

/** The available fields of an error response (RFC 9457). */
export type Refusal = Pick<Problem, 'code' | 'detail'> & Partial<Problem>;

/**
 * Codes that have a retryable 5xx status but do not mean that the node is unreachable. With `unknown-group`, the node
 * responded that it has no such group.
 */
const DEFINITE_CODES: ReadonlySet<ProblemCode> = new Set(['unknown-group', 'past-unavailable']);

/** Advice for command-line users, by problem code. */
const ADVICE: Readonly<Partial<Record<ProblemCode, readonly string[]>>> = {
  diverged: [
    'To go on with `quorate log follow`, delete the bookmark and name the entry with --after.',
  ],
  unauthenticated: ['Pass the token in the variable QUORATE_TOKEN, or with --token.'],
};

/**
 * Converts an error response to a CommandError.
 * @param sent the request body, used to show the values of invalid fields
 */
export function refusalError(refusal: Refusal, sent?: unknown): CommandError {
  const { title = refusal.code, detail, errors = [] } = refusal;
  const advice = ADVICE[refusal.code] ?? [];
  const lines = [
    `${title}: ${detail}`,
    ...errors.map((fault) => formatFieldError(fault, sent)),
    ...advice,
  ];
  return new CommandError(exitOf(refusal), lines.map(escapeControls).join('\n  '));
}

function exitOf({ code, status = 0 }: Refusal): Exit {
  return status >= 500 && !DEFINITE_CODES.has(code) ? EXIT.unreachable : EXIT.finding;
}

/** Webhook fields whose values are never printed, because command output often ends up in a script's log. */
const CONFIDENTIAL = /\/(?:url|secret|former_secret)$/;

/**
 * Returns the value of an invalid field from the request body. Falls back to the value that the node echoed, which
 * covers simple values in the path and query.
 */
function valueOf({ pointer, value }: FieldError, sent: unknown): unknown {
  return CONFIDENTIAL.test(pointer) ? undefined : (valueAt(sent, pointer) ?? value);
}

function formatFieldError(fault: FieldError, sent: unknown): string {
  const { pointer, detail } = fault;
  const value = valueOf(fault, sent);
  const shown = value === undefined ? '' : ` is ${shortened(JSON.stringify(value))}`;
  return `${pointer === '' ? 'the request' : pointer}${shown}: ${detail}`;
}

const VALUE_LETTERS_MAX = 60;

function shortened(text: string): string {
  return text.length <= VALUE_LETTERS_MAX ? text : `${text.slice(0, VALUE_LETTERS_MAX)}…`;
}

/** Resolves a JSON pointer (RFC 6901). */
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
