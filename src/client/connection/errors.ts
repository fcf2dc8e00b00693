/** The error type of the client. Programs should branch on `code`. The message is human-readable. */
import type { ProblemCode, FieldError } from '../../api/wire/problem.ts';

/**
 * An error code of the service (see `GET /docs`), or one of these client-side codes:
 * - `unreachable`: no address responded.
 * - `not-understood`: the response did not come from a Quorate node.
 * - `closed`: the client or its connection was closed.
 */
export type ErrorCode = ProblemCode | 'unreachable' | 'not-understood' | 'closed';

export interface ErrorParts {
  readonly code: ErrorCode;
  readonly detail: string;
  /** The HTTP status, if there was a response. */
  readonly status?: number;
  /** All fields of the problem document, such as `holder`, `token` or `limit`. */
  readonly problem?: Readonly<Record<string, unknown>>;
  readonly cause?: unknown;
}

export class QuorateError extends Error {
  override readonly name = 'QuorateError';
  readonly code: ErrorCode;
  readonly detail: string;
  readonly status: number | undefined;
  /** All fields of the problem document, such as `holder`, `token` or `limit`. */
  readonly problem: Readonly<Record<string, unknown>>;

  constructor({ code, detail, status, problem = {}, cause }: ErrorParts) {
    super([`${code}: ${detail}`, ...faultLines(problem)].join('\n  '), { cause });
    this.code = code;
    this.detail = detail;
    this.status = status;
    this.problem = problem;
  }

  /** The validation errors of the request, each with a JSON pointer. Empty unless `code` is `validation-failed`. */
  get faults(): readonly FieldError[] {
    return faultsIn(this.problem);
  }
}

function faultsIn({ errors }: Readonly<Record<string, unknown>>): readonly FieldError[] {
  return Array.isArray(errors) ? (errors as readonly FieldError[]) : [];
}

function faultLines(problem: Readonly<Record<string, unknown>>): readonly string[] {
  return faultsIn(problem).map(({ pointer, detail }) => `${pointer}: ${detail}`);
}

/** Converts a problem document (RFC 9457) to an error. Returns undefined if the value is not a problem document. */
export function parseProblem(value: unknown): QuorateError | undefined {
  if (!isProblem(value)) return undefined;
  const { code, detail, status } = value;
  const parts = { code, detail, problem: value };
  return new QuorateError(typeof status === 'number' ? { ...parts, status } : parts);
}

interface ProblemLike {
  /** A newer service may send codes that this build does not define. */
  readonly code: ProblemCode;
  readonly detail: string;
  readonly [member: string]: unknown;
}

function isProblem(value: unknown): value is ProblemLike {
  const { code, detail } = Object(value) as Readonly<Record<string, unknown>>;
  return typeof code === 'string' && typeof detail === 'string';
}
