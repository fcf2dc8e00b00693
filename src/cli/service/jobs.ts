/** `quorate jobs …` manages jobs across datacenters, including their leaders and their manager in each datacenter. */
import { type Command, Option } from 'commander';
import type { DcManager, Job } from '../../client/client.ts';
import {
  parseJsonObject,
  type JsonObject,
  parseNames,
  parseWholeNumber,
} from '../terminal/arguments.ts';
import { CommandError, EXIT } from '../terminal/exit.ts';
import { type ExitCallback, formatExamples } from '../terminal/declare.ts';
import type { Invocation } from '../terminal/screen.ts';
import { formatRelativeTime, formatNumber } from '../terminal/layout.ts';
import type { Report } from '../terminal/report.ts';
import { setServiceAction, type Service, type CommandContext } from '../terminal/connection.ts';
import { formatFields, addListOptions } from '../terminal/listing.ts';
import { setListAction, type WatchableList } from '../terminal/watchable-list.ts';
import {
  writeCall,
  addWriteOptions,
  type WriteFlags,
  writeReport,
} from '../terminal/write-options.ts';
import { addStatsCommand } from './job-stats.ts';

/** The job statuses of the API. */
const STATUSES = [
  'submitted',
  'queued',
  'dispatching',
  'running',
  'completing',
  'cancelling',
  'completed',
  'failed',
  'timeout',
  'cancelled',
] as const satisfies readonly Job['status'][];

export function addJobCommands(program: Command, invocation: Invocation, ends: ExitCallback): void {
  const jobs = program.command('jobs');
  for (const declare of [
    addReadCommands,
    addStatsCommand,
    addSubmitCommands,
    addCancelCommand,
    addClaimCommands,
  ])
    declare(jobs, { invocation, ends });
  for (const command of jobs.commands)
    command.option('--group <name>', 'the group that has the job, such as job/7; by default main');
}

interface GroupFlags {
  readonly group?: string;
}

function addReadCommands(jobs: Command, surroundings: CommandContext): void {
  const list = addListOptions(jobs.command('list'))
    .description('list jobs')
    .addOption(new Option('--status <status>', 'only jobs in this status').choices(STATUSES))
    .addHelpText('after', formatExamples('quorate jobs list --status running'));
  setListAction(list, surroundings, listJobs);
  const show = jobs
    .command('show')
    .description('show a job, with its leader and its manager in each datacenter')
    .argument('<job-id>')
    .addHelpText('after', formatExamples('quorate jobs show load-test-7'));
  setServiceAction(show, surroundings, showJob);
  const managers = addListOptions(jobs.command('managers'))
    .description('list the managers of jobs in each datacenter (the DC-manager map)')
    .option('--job <job-id>', 'only managers of this job')
    .addHelpText('after', formatExamples('quorate jobs managers --job load-test-7'));
  setListAction(managers, surroundings, listManagers);
}

function addSubmitCommands(jobs: Command, surroundings: CommandContext): void {
  const command = addWriteOptions(jobs.command('submit'))
    .description('submit a job')
    .argument('<job-id>')
    .option('--datacenters <names>', 'datacenters to run in, with commas between them', parseNames)
    .option(
      '--submission <json>',
      'parameters of the job for its managers, a JSON object',
      parseJsonObject,
    )
    .addHelpText(
      'after',
      formatExamples(
        'quorate jobs submit load-test-7 --datacenters east,west --submission \'{"vus": 50}\'',
      ),
    );
  setServiceAction(command, surroundings, submitJob);
  const remove = addWriteOptions(addGateTokenOption(jobs.command('delete')))
    .description('delete a job with its claims and results')
    .argument('<job-id>')
    .addHelpText('after', formatExamples('quorate jobs delete load-test-7'));
  setServiceAction(remove, surroundings, deleteJob);
}

function addCancelCommand(jobs: Command, surroundings: CommandContext): void {
  const cancel = addWriteOptions(addGateTokenOption(jobs.command('cancel')))
    .description('cancel a job, with its parts in datacenters and their workflows')
    .argument('<job-id>')
    .option('--now', 'end it at once, without waiting for its datacenters to report')
    .addHelpText('after', formatExamples('quorate jobs cancel load-test-7'));
  setServiceAction(cancel, surroundings, cancelJob);
}

function addGateTokenOption(command: Command): Command {
  return command.option(
    '--gate-token <fencing-token>',
    'the token that `jobs lead` printed; refused if that gate was replaced',
    parseWholeNumber,
  );
}

interface GateTokenFlags {
  readonly gateToken?: number;
}

function tokenIn({ gateToken }: GateTokenFlags): { readonly token?: number } {
  return gateToken === undefined ? {} : { token: gateToken };
}

/** Adds the options that identify the claimer and the holder to replace. */
function addClaimOptions(command: Command, who: string): Command {
  return addWriteOptions(command)
    .requiredOption('--as <name>', `name of the ${who}`)
    .option('--address <address>', `address of the ${who}`)
    .option(
      '--take-over <fencing-token>',
      'replace the holder with this token; refused if the holder has changed',
      parseWholeNumber,
    );
}

function addClaimCommands(jobs: Command, surroundings: CommandContext): void {
  const lead = addClaimOptions(jobs.command('lead').argument('<job-id>'), 'gate')
    .description('make a gate the leader of a job, and print its fencing token')
    .addHelpText('after', formatExamples('quorate jobs lead load-test-7 --as gate-1'));
  setServiceAction(lead, surroundings, leadJob);
  const manage = addClaimOptions(
    addGateTokenOption(jobs.command('manage')).argument('<job-id>').argument('<datacenter>'),
    'manager',
  )
    .description('claim a datacenter of a job for a manager, and print its fencing token')
    .addHelpText(
      'after',
      formatExamples(
        'quorate jobs manage load-test-7 east --as manager-1 --address 10.0.0.7:9000',
        'quorate jobs manage load-test-7 east --as manager-2 --take-over 41',
      ),
    );
  setServiceAction(manage, surroundings, manageJob);
}

type JobListFlags = GroupFlags & { readonly status?: Job['status'] };

function listJobs(service: Service, { status, group }: JobListFlags): WatchableList<Job> {
  const which = status === undefined ? {} : { status };
  const jobs = service.client.jobs.in(group);
  return {
    each: (options) => jobs.each(which, options),
    watch: (options) => jobs.watch(which, options),
    none: 'there are no such jobs',
    titles: ['JOB', 'STATUS', 'LEADER', 'DATACENTERS', 'COMPLETED', 'FAILED', 'CREATED'],
    alignments: ['left', 'left', 'left', 'left', 'right', 'right'],
    row: (job) => [
      job.job_id,
      job.status,
      job.leader?.leader_id ?? '-',
      datacentersOf(job),
      formatNumber(job.total_completed),
      formatNumber(job.total_failed),
      formatRelativeTime(job.created_at, service.now),
    ],
  };
}

/** Formats a job's datacenters with their managers, such as `east: manager-1, west: -`. */
function datacentersOf({ target_dcs, dc_managers }: Job): string {
  const managers = new Map(dc_managers.map(({ dc_id, manager_id }) => [dc_id, manager_id]));
  const all = new Set([...target_dcs, ...managers.keys()]);
  return [...all].map((dc_id) => `${dc_id}: ${managers.get(dc_id) ?? '-'}`).join(', ') || '-';
}

async function readJob({ client, call }: Service, { group }: GroupFlags, id: string): Promise<Job> {
  const job = await client.jobs.in(group).get(id, call);
  if (job === undefined)
    throw new CommandError(
      EXIT.finding,
      `there is no job ${id}; \`quorate jobs list\` shows those that exist`,
    );
  return job;
}

async function showJob(service: Service, flags: GroupFlags, id: string): Promise<Report> {
  const job = await readJob(service, flags, id);
  return {
    exit: EXIT.fine,
    data: job,
    lines: formatFields(service.screen, factsOf(job, service.now)),
  };
}

type Line = readonly [label: string, value: string | undefined];

function factsOf(job: Job, now: number): readonly Line[] {
  return [
    ['job', job.job_id],
    ['status', job.status],
    ['leader', job.leader?.leader_id],
    ['datacenters', datacentersOf(job)],
    ['result', resultOf(job)],
    ['completed', formatNumber(job.aggregate.total_completed)],
    ['failed', formatNumber(job.aggregate.total_failed)],
    ['created', formatRelativeTime(job.created_at, now)],
    ['ended', job.ended_at === null ? undefined : formatRelativeTime(job.ended_at, now)],
    ['errors', job.errors.join('; ')],
    ['submission', job.submission === null ? undefined : JSON.stringify(job.submission)],
  ];
}

/** Formats a job's result, such as `failed, decided by west`. Returns undefined if the job has no result yet. */
function resultOf({ aggregate: { status, decided_by } }: Job): string | undefined {
  return status === null ? undefined : `${status}, decided by ${decided_by}`;
}

function listManagers(
  service: Service,
  { job, group }: GroupFlags & { readonly job?: string },
): WatchableList<DcManager> {
  const which = job === undefined ? {} : { job };
  const jobs = service.client.jobs.in(group);
  return {
    each: (options) => jobs.managers(which, options),
    watch: (options) => jobs.watchManagers(which, options),
    keyCells: (key) => key.split(/\/(?=[^/]*$)/),
    none: 'no job has a manager',
    titles: ['JOB', 'DATACENTER', 'MANAGER', 'ADDRESS', 'FENCING TOKEN', 'SINCE'],
    alignments: ['left', 'left', 'left', 'left', 'right'],
    row: (place) => [
      place.job_id,
      place.dc_id,
      place.manager_id,
      place.manager_addr ?? '-',
      String(place.token),
      formatRelativeTime(place.claimed_at, service.now),
    ],
  };
}

type SubmitFlags = WriteFlags &
  GroupFlags & {
    readonly datacenters?: readonly string[];
    readonly submission?: JsonObject;
  };

async function submitJob(service: Service, submitting: SubmitFlags, id: string): Promise<Report> {
  const { datacenters, submission } = submitting;
  const job = {
    ...(datacenters !== undefined && { target_dcs: datacenters }),
    ...(submission !== undefined && { submission }),
  };
  const call = { ...writeCall(service, submitting), ifMatch: 'absent' } as const;
  return writeReport(
    await service.client.jobs.in(submitting.group).set(id, job, call),
    `${id} is submitted`,
  );
}

type CancelFlags = WriteFlags & GroupFlags & GateTokenFlags & { readonly now?: boolean };

async function cancelJob(service: Service, flags: CancelFlags, id: string): Promise<Report> {
  // Read the job first, because `set_job` would add one that does not exist.
  const { aggregate } = await readJob(service, flags, id);
  const awaited = flags.now === true ? [] : aggregate.missing_dcs;
  const [status, line] =
    awaited.length === 0
      ? (['cancelled', `${id} is cancelled`] as const)
      : ([
          'cancelling',
          `${id} is being cancelled; it ends with the reports of ${awaited.join(', ')}`,
        ] as const);
  const jobs = service.client.jobs.in(flags.group);
  return writeReport(
    await jobs.set(id, { status, ...tokenIn(flags) }, writeCall(service, flags)),
    line,
  );
}

async function deleteJob(
  service: Service,
  writing: WriteFlags & GroupFlags & GateTokenFlags,
  id: string,
): Promise<Report> {
  return writeReport(
    await service.client.jobs
      .in(writing.group)
      .delete({ job_id: id, ...tokenIn(writing) }, writeCall(service, writing)),
    `${id} is deleted`,
  );
}

type JobClaimFlags = WriteFlags &
  GroupFlags & {
    readonly as: string;
    readonly address?: string;
    readonly takeOver?: number;
  };

async function leadJob(service: Service, claiming: JobClaimFlags, id: string): Promise<Report> {
  const { as: leader_id, address, takeOver } = claiming;
  const leader = { leader_id, ...(address !== undefined && { leader_addr: address }) };
  const call = writeCall(service, claiming);
  const jobs = service.client.jobs.in(claiming.group);
  const data = await (takeOver === undefined
    ? jobs.lead(id, leader, call)
    : jobs.takeOverLead(id, { ...leader, seen_token: takeOver }, call));
  return writeReport(data, `${leader_id} leads ${id}, fencing token ${data.token}`);
}

async function manageJob(
  service: Service,
  claiming: JobClaimFlags & GateTokenFlags,
  job_id: string,
  dc_id: string,
): Promise<Report> {
  const { as: manager_id, address, takeOver } = claiming;
  const manager = {
    manager_id,
    ...tokenIn(claiming),
    ...(address !== undefined && { manager_addr: address }),
    ...(takeOver !== undefined && { seen_token: takeOver }),
  };
  const call = writeCall(service, claiming);
  const data = await service.client.jobs
    .in(claiming.group)
    .manage({ job_id, dc_id }, manager, call);
  return writeReport(
    data,
    `${manager_id} manages ${job_id} in ${dc_id}, fencing token ${data.token}`,
  );
}
