/**
 * Names of nodes, owners, jobs and locks in commands. They are safe to use in a URL path segment and in an index key.
 */
import { z } from 'zod';

export const IDENTIFIER = z.string().regex(/^[A-Za-z0-9._:-]{1,128}$/);

/** A fencing token presented by a caller. Any value is safe, because the token is only compared. */
export const TOKEN = z.int().min(0);
