/** Response schemas for the overview, the fleet, and the activity over time. */
import { z } from 'zod';
import { ATTEMPT_ENDS, MARK_KINDS } from '../../projections/history/activity.ts';
import { Alert } from '../../projections/why/alert.ts';
import { CONDITIONS, LISTED_MAX } from '../../projections/why/fleet-view.ts';
import { LOAD } from '../../protocols/fleet/report.ts';
import { COUNT, INDEX, TIME } from '../../projections/state-machine/fields.ts';
import { pageOf } from './parts.ts';
import { WorkItem } from './work.ts';

export type { Alert };

const CONDITION = z.enum(CONDITIONS);
const AMOUNT = z.number().min(0);

export const GpuCount = z
  .object({
    model: z.string().nullable().describe('The model; null if the machines name none.'),
    total: COUNT.describe('The GPUs of all machines that have not left.'),
    in_use: COUNT.describe('GPUs that run an item, also with a share of the GPU.'),
    free: COUNT.describe('Unused GPUs of machines that get work.'),
    unavailable: COUNT.describe('Unused GPUs of dead, benched and drained machines.'),
  })
  .meta({ id: 'GpuCount', description: 'The GPUs of one model.' });
export type GpuCount = z.output<typeof GpuCount>;

export const Overview = z
  .object({
    alerts: z.array(Alert).describe('What is wrong, most urgent first. Empty if nothing is.'),
    alerts_not_shown: COUNT.describe('Less urgent alerts that `alerts` leaves out.'),
    is_partial: z
      .boolean()
      .describe('Waiting items have too many different needs, so not all were examined.'),
    machines: z.record(CONDITION, COUNT).describe('The number of machines in each condition.'),
    gpus: z.array(GpuCount).describe('The GPUs by model, most frequent first.'),
  })
  .meta({ id: 'Overview', description: 'What is wrong, and what the fleet has to offer.' });
export type Overview = z.output<typeof Overview>;

export const AlertItems = pageOf(WorkItem)
  .extend({ alert: Alert })
  .meta({ id: 'AlertItems', description: 'An alert, with a page of its items, oldest first.' });
export type AlertItems = z.output<typeof AlertItems>;

const MachineItem = z
  .object({
    work_id: z.string().describe('The id of the item.'),
    queue: z.string().describe('Its queue.'),
    claimed_at: TIME.describe('When this attempt began.'),
    gpu_milli: COUNT.describe('The GPUs that it requires, in thousandths.'),
    gpus: z.array(COUNT).describe('Its positions in `gpu_use`. They are not device numbers.'),
  })
  .meta({ id: 'MachineItem', description: 'An item that a machine holds.' });

export const FleetMachine = z
  .object({
    node_id: z.string().describe('The id of the node.'),
    condition: CONDITION.describe('`alive`, or what keeps the machine from working normally.'),
    state_since: TIME.describe('The time of its last change of state.'),
    is_drained: z.boolean().describe('It gets no new work.'),
    benched_until: TIME.nullable().describe('It gets no work until then; null: it is not benched.'),
    datacenter: z.string().nullable().describe('The location.'),
    queues: z.array(z.string()).describe('The queues that it claims from.'),
    cpu_milli: COUNT.describe('Its CPUs, in thousandths.'),
    memory_mib: COUNT.describe('Its memory in MiB.'),
    gpu_model: z.string().nullable().describe('Null: it has no GPU.'),
    gpu_use: z.array(COUNT).describe('For each GPU, the thousandths that items require.'),
    held: COUNT.describe('The items that it holds.'),
    items: z.array(MachineItem).describe(`The ${LISTED_MAX} that it has held longest.`),
    load: LOAD.nullable().describe(
      'Its load in the last heartbeat. Null if it is silent, if no leader answers, and in the past.',
    ),
  })
  .meta({ id: 'FleetMachine', description: 'A machine, with what it runs.' });
export type FleetMachine = z.output<typeof FleetMachine>;

export const FleetPage = pageOf(FleetMachine).meta({
  id: 'FleetPage',
  description: 'A page of machines.',
});

const WINDOW = {
  since: TIME.describe('The start of the window.'),
  until: TIME.describe('The end of the window.'),
  known_since: TIME.nullable().describe('This node knows nothing earlier; null: nothing yet.'),
  is_catching_up: z.boolean().describe('The node is still reading the log of this window.'),
};

export const ActivityStep = z
  .object({
    at: TIME.describe('The start of the step.'),
    waiting: COUNT.describe('Scheduled and pending items at its end.'),
    running: COUNT.describe('Held items at its end.'),
    gpus: AMOUNT.describe('The GPUs that these items require.'),
    added: COUNT.describe('Items that were added during the step.'),
    completed: COUNT.describe('Items that were completed during the step.'),
    failed: COUNT.describe('Attempts that failed or expired during the step.'),
  })
  .meta({ id: 'ActivityStep', description: 'What happened in one step of time.' });
export type ActivityStep = z.output<typeof ActivityStep>;

export const ActivitySteps = z
  .object({
    ...WINDOW,
    step_ms: COUNT.describe(
      'The length of a step. It grows with the length and age of the window.',
    ),
    steps: z.array(ActivityStep).describe('Oldest first. The last may be in progress.'),
  })
  .meta({ id: 'ActivitySteps', description: 'Counts of items over time.' });
export type ActivitySteps = z.output<typeof ActivitySteps>;

export const TimelineAttempt = z
  .object({
    work_id: z.string().describe('The id of the item.'),
    start: TIME.describe('The time of the claim.'),
    end: TIME.nullable().describe('Null if it still ran at the end of the window.'),
    outcome: z.enum([...ATTEMPT_ENDS, 'running']).describe('How it ended.'),
  })
  .meta({ id: 'TimelineAttempt', description: 'One attempt of an item on a machine.' });
export type TimelineAttempt = z.output<typeof TimelineAttempt>;

export const TimelineStep = z
  .object({
    start: TIME.describe('The start of the step.'),
    end: TIME.describe('The end of the step.'),
    running: COUNT.describe('Attempts that ran at its end.'),
    completed: COUNT.describe('Attempts that completed during the step.'),
    failed: COUNT.describe('Attempts that failed or expired during the step.'),
  })
  .meta({ id: 'TimelineStep', description: 'The attempts of a machine in one step of time.' });
export type TimelineStep = z.output<typeof TimelineStep>;

export const TimelineMark = z
  .object({
    kind: z.enum(MARK_KINDS).describe('The node was found dead, was benched, or began to lead.'),
    node_id: z.string().describe('The id of the node.'),
    at: TIME.describe('The time of the entry.'),
    index: INDEX.describe('The entry.'),
  })
  .meta({ id: 'TimelineMark', description: 'An event on the timeline.' });
export type TimelineMark = z.output<typeof TimelineMark>;

export const TimelineRow = z
  .object({
    node_id: z.string().describe('The id of the node.'),
    attempts: z.array(TimelineAttempt).describe('In the order of their starts.'),
    steps: z
      .array(TimelineStep)
      .describe('Replaces `attempts` if they are too many or too old. Idle steps are left out.'),
    marks: z.array(TimelineMark).describe('Its deaths and benchings.'),
  })
  .meta({ id: 'TimelineRow', description: 'What one machine did.' });
export type TimelineRow = z.output<typeof TimelineRow>;

export const Timeline = pageOf(TimelineRow)
  .extend({ ...WINDOW, leaders: z.array(TimelineMark).describe('The changes of leader.') })
  .meta({ id: 'Timeline', description: 'A page of machines by name, with their attempts.' });
export type Timeline = z.output<typeof Timeline>;
