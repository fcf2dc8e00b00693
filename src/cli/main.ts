#!/usr/bin/env -S node --max-semi-space-size=8
/**
 * The `quorate` command as a process.
 *
 * The first line limits the young generation of the heap to three times 8 MiB instead of three times 16. Short-lived
 * objects still die there, and a node takes 15 MiB less.
 */
import { EXIT } from './terminal/exit.ts';
import { run } from './program.ts';

/** After a fault, something may still be open. It must not keep the process alive: a supervisor waits for its end. */
const LINGER_MS = 5_000;

process.exitCode = await run(process.argv.slice(2), process);
if (process.exitCode !== EXIT.fine)
  // The output is written first, however slow its reader is.
  process.stdout.write('', () => setTimeout(() => process.exit(), LINGER_MS).unref());
