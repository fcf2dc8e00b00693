/**
 * Defines the exit codes, and maps errors to them. An error that the user can fix is printed as a short message. Only
 * internal errors are printed with a stack trace.
 */
import { type LogErrorCode, LogError } from '../../log/format/log-error.ts';

export const EXIT = {
  fine: 0,
  /** A request was rejected, or a check found a problem, such as a difference or a failing loop. */
  finding: 1,
  usage: 2,
  unreachable: 3,
  /** Stored data is damaged. */
  corrupt: 4,
  /** The next three codes follow sysexits.h. */
  internal: 70,
  disk: 74,
  configuration: 78,
  /** The time given for a wait is up, as with timeout(1). */
  timeout: 124,
} as const;

export type Exit = (typeof EXIT)[keyof typeof EXIT];

/** An error that ends a command with an exit code and a message for the user. */
export class CommandError extends Error {
  override readonly name = 'CommandError';
  readonly exit: Exit;

  constructor(exit: Exit, message: string) {
    super(message);
    this.exit = exit;
  }
}

const EXIT_BY_LOG_ERROR: Readonly<Record<LogErrorCode, Exit>> = {
  damaged: EXIT.corrupt,
  'in-use': EXIT.usage,
  'newer-format': EXIT.usage,
  'foreign-store': EXIT.usage,
  'no-space': EXIT.disk,
  'read-only': EXIT.disk,
  closed: EXIT.internal,
  io: EXIT.disk,
};

export interface CommandFailure {
  readonly exit: Exit;
  readonly line: string;
}

/** Returns the exit code and the message for an error that a command threw. */
export function describeFailure(error: unknown): CommandFailure {
  if (error instanceof CommandError) return { exit: error.exit, line: error.message };
  if (error instanceof LogError)
    return { exit: EXIT_BY_LOG_ERROR[error.code], line: error.message };
  return { exit: EXIT.internal, line: stackOf(error) };
}

function stackOf(error: unknown): string {
  return error instanceof Error ? String(error.stack) : String(error);
}
