/** The response schema for the progress of a rules version upgrade. */
import { z } from 'zod';

const VERSION = z.int().min(1);

export const Upgrade = z
  .object({
    rules_version: VERSION.describe('The version in force: all nodes decide by it.'),
    supported: VERSION.nullable().describe(
      'The newest version that every node can decide by; null while a node does not answer.',
    ),
    behind: z
      .array(z.string())
      .describe('Nodes that do not know the newest version, or do not answer.'),
    finishes_at: z
      .number()
      .nullable()
      .describe(
        'The time at which the leader finishes the upgrade by itself; null: there is nothing to finish.',
      ),
    nodes: z
      .array(
        z.object({
          node_id: z.string().describe('The id of the node.'),
          part: z.enum(['voter', 'learner']).describe('Whether it votes.'),
          rules_version: VERSION.nullable().describe(
            'The newest version that it can decide by; null: it does not answer.',
          ),
          build: z
            .string()
            .nullable()
            .describe('Its version of Quorate; null: the first release, or it does not answer.'),
        }),
      )
      .describe('Every voter and learner.'),
  })
  .meta({ id: 'Upgrade', description: 'The progress of an upgrade to a newer release.' });
export type Upgrade = z.output<typeof Upgrade>;
