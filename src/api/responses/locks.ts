/** Response schemas for locks. */
import { z } from 'zod';
import { COUNT, INDEX, pageOf, TIME, TOKEN } from './parts.ts';

export const Lock = z
  .discriminatedUnion('state', [
    z.object({
      state: z.literal('held').describe('The lock is held.'),
      name: z.string(),
      owner: z.string(),
      token: TOKEN,
      acquired_at: TIME,
      deadline_at: TIME,
      expires_in: COUNT,
      changed_index: INDEX,
    }),
    z.object({
      state: z.literal('delayed').describe('The lock delay after a lost lease is not over.'),
      name: z.string(),
      last_owner: z.string().describe('The owner whose lease ended.'),
      blocked_until: TIME.describe('From then on the lock can be acquired.'),
      retry_after_seconds: COUNT,
      changed_index: INDEX,
    }),
  ])
  .meta({ id: 'Lock', description: 'A lock that is not free.' });
export type Lock = z.output<typeof Lock>;

export const LockPage = pageOf(Lock).meta({ id: 'LockPage', description: 'A page of locks.' });
export type LockPage = z.output<typeof LockPage>;
