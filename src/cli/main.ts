#!/usr/bin/env -S node --max-semi-space-size=8
/**
 * The entry point of the `quorate` command.
 *
 * The shebang line limits V8's young generation to 3 × 8 MiB instead of 3 × 16 MiB. Short-lived objects are still
 * collected there, and a node uses 15 MiB less memory.
 */
import module from 'node:module';

/**
 * Delay before a forced exit after an error. A handle left open must not keep the process alive, because a supervisor
 * may be waiting for it to exit.
 */
const LINGER_MS = 5_000;

// Node.js 22.8 and later can cache compiled code, but only of the modules that are loaded after this call.
Reflect.get(module, 'enableCompileCache')?.();
const { run } = await import('./program.ts');

process.exitCode = await run(process.argv.slice(2), process);
if (process.exitCode !== 0)
  // Flush stdout first, however slow its reader is.
  process.stdout.write('', () => setTimeout(() => process.exit(), LINGER_MS).unref());
