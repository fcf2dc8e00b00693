/** A refusal of the service as the end of a command that runs until it is stopped. */
import { type ProblemCode, PROBLEMS } from '../../api/wire/problem.ts';
import { QuorateError } from '../../client/client.ts';
import { CommandFault, EXIT } from '../terminal/exit.ts';
import { refusedBy } from '../terminal/refusal.ts';

/** @returns anything else as it is */
export function faultOf(error: unknown): unknown {
  if (!(error instanceof QuorateError)) return error;
  const { code, detail, problem } = error;
  return Object.hasOwn(PROBLEMS, code)
    ? refusedBy({ ...problem, code: code as ProblemCode, detail })
    : new CommandFault(EXIT.unreachable, detail);
}
