#!/usr/bin/env -S node --max-semi-space-size=8
/**
 * The entry point of the `quorate` command.
 *
 * The shebang line limits V8's young generation to 3 × 8 MiB instead of 3 × 16 MiB. Short-lived objects are still
 * collected there, and a node uses 15 MiB less memory.
 */
import { loadPrecompiled } from './precompiled.ts';

const { main } = loadPrecompiled(process.argv.slice(2)) ?? (await import('./entry.ts'));
await main();
