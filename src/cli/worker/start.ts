/** Connects a worker or an agent to the nodes, the real clock and the terminal, and maps its errors to exit codes. */
import { constants } from 'node:fs';
import { access } from 'node:fs/promises';
import { delimiter, join } from 'node:path';
import { type ProblemCode, PROBLEMS } from '../../api/wire/problem.ts';
import { realClock as clock } from '../../base/real-clock.ts';
import { connect, QuorateError } from '../../client/client.ts';
import { type AgentOptions, runAgent } from '../../worker/agent.ts';
import { GpuError } from '../../worker/gpus/gpu-offer.ts';
import { onTerminateOrHangUp } from '../../worker/processes/signals.ts';
import { openOutput } from '../../worker/processes/worker-output.ts';
import { runWorker, type WorkerOptions } from '../../worker/worker.ts';
import type { ConnectionFlags } from '../terminal/declare.ts';
import { fetchForHeartbeats as fetch } from '../terminal/direct-fetch.ts';
import { CommandError, EXIT, type Exit } from '../terminal/exit.ts';
import { readAddress, readToken } from '../terminal/node-address.ts';
import { refusalError } from '../terminal/refusal.ts';
import type { Invocation } from '../terminal/screen.ts';

export type WorkerFlags = WorkerOptions & ConnectionFlags;
export type AgentFlags = AgentOptions & Pick<ConnectionFlags, 'token'>;

const EXIT_BY_GPU_ERROR = { unavailable: EXIT.usage, 'still-in-use': EXIT.finding } as const;

export async function startWorker(
  { screen, env }: Invocation,
  options: WorkerFlags,
  words: readonly string[],
): Promise<Exit> {
  await checkCommand(words, env);
  const urls = options.url.map(readAddress);
  const environment = { onTerminate: onTerminateOrHangUp, fetch };
  const client = connect(urls, { token: readToken(options.token), environment });
  const ended = screen.ignoreClosedStdout();
  const terminal = openOutput(screen, clock);
  const running = runWorker({ client, urls, clock, terminal, env, options, words });
  try {
    await running.catch(throwCommandError);
  } finally {
    ended();
    await terminal.close();
  }
  return EXIT.fine;
}

export async function startAgent({ screen, env }: Invocation, options: AgentFlags): Promise<Exit> {
  const urls = options.join.map(readAddress);
  const client = connect(urls, { token: readToken(options.token), environment: { fetch } });
  const ended = screen.ignoreClosedStdout();
  const terminal = { tell: (line: string) => screen.printStderr(line) };
  const running = runAgent({ client, urls, clock, terminal, env }, options);
  await running.catch(throwCommandError).finally(ended);
  return EXIT.fine;
}

/** Throws a GpuError or a QuorateError as a CommandError, and any other error unchanged. */
function throwCommandError(error: unknown): never {
  if (error instanceof GpuError)
    throw new CommandError(EXIT_BY_GPU_ERROR[error.code], error.message);
  if (!(error instanceof QuorateError)) throw error;
  const { code, detail, problem } = error;
  throw Object.hasOwn(PROBLEMS, code)
    ? refusalError({ ...problem, code: code as ProblemCode, detail })
    : new CommandError(EXIT.unreachable, detail);
}

/**
 * Checks that the program is executable, because otherwise every claimed item would fail.
 * @throws CommandError if it is not.
 */
async function checkCommand(words: readonly string[], env: NodeJS.ProcessEnv): Promise<void> {
  const program = String(words[0]);
  try {
    await Promise.any(candidatePaths(program, env).map((place) => access(place, constants.X_OK)));
  } catch {
    throw new CommandError(
      EXIT.usage,
      `there is no program "${program}" that can be run; check PATH, or give the path of an executable file`,
    );
  }
}

function candidatePaths(program: string, { PATH = '' }: NodeJS.ProcessEnv): readonly string[] {
  if (program.includes('/')) return [program];
  return PATH.split(delimiter).map((folder) => join(folder, program));
}
