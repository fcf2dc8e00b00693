/** Converts client errors for commands that run until they are stopped. */
import { type ProblemCode, PROBLEMS } from '../../api/wire/problem.ts';
import { QuorateError } from '../../client/client.ts';
import { CommandError, EXIT } from '../terminal/exit.ts';
import { refusalError } from '../terminal/refusal.ts';

/** Wraps a QuorateError in a CommandError. Returns any other error unchanged. */
export function wrapClientError(error: unknown): unknown {
  if (!(error instanceof QuorateError)) return error;
  const { code, detail, problem } = error;
  return Object.hasOwn(PROBLEMS, code)
    ? refusalError({ ...problem, code: code as ProblemCode, detail })
    : new CommandError(EXIT.unreachable, detail);
}
