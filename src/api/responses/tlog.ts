/** The response schema for the Merkle tree of a log. Checkpoints and proofs of entries are text. */
import { z } from 'zod';

export const ConsistencyProof = z
  .object({
    from: z.int().min(1).describe('The size of the older tree.'),
    to: z.int().min(1).describe('The size of the newer tree.'),
    hashes: z.array(z.string()).describe('The proof of RFC 6962 §2.1.2, each hash in base64.'),
  })
  .meta({
    id: 'ConsistencyProof',
    description: 'The proof that a newer tree continues an older one.',
  });

export type ConsistencyProof = z.output<typeof ConsistencyProof>;
