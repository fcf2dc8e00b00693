/**
 * The seed of what tests draw. It is fixed, so that a test fails only because of a change. `TEST_SEED=$RANDOM npm test`
 * tries other cases. Vitest runs this file before each test file.
 */
import { configureGlobal } from 'fast-check';
import { seeded } from './support/random.ts';

export const seed = Number(process.env['TEST_SEED'] ?? 20_261_120);
if (!Number.isSafeInteger(seed)) throw new Error('TEST_SEED must be a whole number');

configureGlobal({ seed });

/** Takes the place of `Math.random` in tests. */
export const random = seeded(seed);
