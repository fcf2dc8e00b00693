/** The response that tells what happened to an item, a lock, a job, an assignment or a machine. */
import { z } from 'zod';
import { SUBJECT_KINDS } from '../../base/subject.ts';

const INDEX = z.int().min(0);

const EVENT = z.object({
  index: INDEX.describe('The entry.'),
  at: z.number().describe('The time of the entry, in milliseconds since 1970.'),
  actor: z
    .string()
    .nullable()
    .describe('Who proposed the entry; `duty` is the leader itself. Null: not recorded.'),
  kind: z.string().describe('The type of the fact, such as `work_claimed`, or `refused`.'),
  text: z.string().describe('What happened, in words. Releases may change the words.'),
});
export type StoryEvent = z.output<typeof EVENT>;

export const StoryStep = EVENT.extend({
  command: z.string().describe('The type of the entry.'),
  work_id: z.string().optional().describe('The item that the step is about.'),
  machine: z.string().optional().describe('The machine that acted, or that held the item.'),
  owner: z.string().optional().describe('The owner of the lock, or the one that asked for it.'),
  attempt: INDEX.optional().describe(
    'The attempt of the item, from 1. A released attempt is repeated.',
  ),
  token: INDEX.optional().describe('The fencing token. All steps of one attempt have the same.'),
  status: z.string().optional().describe('The new status or state, if the fact names one.'),
  code: z.string().optional().describe('The code of a refusal.'),
  cause: EVENT.optional().describe(
    'The fact that led to this step, in the same entry or an earlier one.',
  ),
  end: EVENT.optional().describe(
    'For a claim in the story of a machine: how the attempt ended. Left out while it lasts, or if the search took too long.',
  ),
  count: INDEX.describe('The number of like entries that the step stands for, such as renewals.'),
  last_index: INDEX.describe('The last of these entries.'),
  last_at: z.number().describe('The time of that entry.'),
}).meta({ id: 'StoryStep', description: 'One thing that happened, or a run of like things.' });
export type StoryStep = z.output<typeof StoryStep>;

export const Story = z
  .object({
    kind: z.enum(SUBJECT_KINDS).describe('The kind of the subject.'),
    id: z.string().describe('The id of the subject.'),
    group: z.string().describe('The group whose log was read.'),
    state: z
      .string()
      .nullable()
      .describe('How the subject stands now, in words. Null if it does not exist now.'),
    items: z
      .array(StoryStep)
      .describe('The steps, newest first. Empty if the log does not name the subject.'),
    cursor: z
      .string()
      .nullable()
      .describe(
        'Pass it on for older steps; null: there are none. A long search returns early, even without steps.',
      ),
    searched_to: INDEX.describe('The oldest entry that this page covers.'),
    trimmed_before: INDEX.nullable().describe(
      'The oldest kept entry, if the asked time reaches back into the trimmed part of the log. Otherwise null.',
    ),
    continued_in: z
      .string()
      .optional()
      .describe('The group of the job, whose log has further steps.'),
  })
  .meta({ id: 'Story', description: 'What happened to a subject, from the log.' });
export type Story = z.output<typeof Story>;
