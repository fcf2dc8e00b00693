/** Which projections fold a group besides `main`. */
import { locks } from '../locks/locks.ts';
import { histories } from '../machine/histories.ts';
import type { Projection } from '../machine/projection.ts';
import { rules } from '../machine/rules.ts';
import { sessions } from '../machine/sessions.ts';
import { seal } from './seal.ts';

/** What every group can, whatever it is for: retries are recognised, leases are kept, it can be sealed. */
export const EVERY_GROUP: readonly Projection[] = [rules, sessions, locks, seal, histories];
