/** Runs the command line of this process. */
import { EXIT } from './terminal/exit.ts';
import { run } from './program.ts';

export { run };

/**
 * Delay before a forced exit after an error. A handle left open must not keep the process alive, because a supervisor
 * may be waiting for it to exit.
 */
const LINGER_MS = 5_000;

export async function main(): Promise<void> {
  process.exitCode = await run(process.argv.slice(2), process);
  if (process.exitCode !== EXIT.fine)
    // Flush stdout first, however slow its reader is.
    process.stdout.write('', () => setTimeout(() => process.exit(), LINGER_MS).unref());
}
