/** Implements `quorate queues …`, `quorate locks …` and `quorate assignments`. */
import { type Command, Option } from 'commander';
import type { Assignment, Lock, Queue } from '../../client/client.ts';
import { parseDelay, parseSeconds, parseWholeNumber } from '../terminal/arguments.ts';
import { type ExitCallback, formatExamples } from '../terminal/declare.ts';
import type { Invocation } from '../terminal/screen.ts';
import { EXIT } from '../terminal/exit.ts';
import { formatColumns, formatRelativeTime, formatNumber } from '../terminal/layout.ts';
import type { Report } from '../terminal/report.ts';
import { setServiceAction, type Service, type CommandContext } from '../terminal/connection.ts';
import { addListOptions } from '../terminal/listing.ts';
import { setListAction, type WatchableList } from '../terminal/watchable-list.ts';
import {
  writeCall,
  addWriteOptions,
  type WriteFlags,
  writeReport,
} from '../terminal/write-options.ts';

export function addResourceCommands(
  program: Command,
  invocation: Invocation,
  ends: ExitCallback,
): void {
  for (const declare of [addQueues, addLocks, addAssignments])
    declare(program, { invocation, ends });
}

function addQueues(program: Command, surroundings: CommandContext): void {
  const queues = program.command('queues');
  const list = addListOptions(queues.command('list'))
    .description('list queues with their contents')
    .addHelpText('after', formatExamples('quorate queues list'));
  setListAction(list, surroundings, listQueues);
  const pause = addWriteOptions(queues.command('pause'))
    .description('stop handing out work of a queue; work can still be added')
    .argument('<queue>')
    .addHelpText('after', formatExamples('quorate queues pause training'));
  setServiceAction(pause, surroundings, pauseQueue);
  const resume = addWriteOptions(queues.command('resume'))
    .description('hand out work of a paused queue again')
    .argument('<queue>')
    .addHelpText('after', formatExamples('quorate queues resume training'));
  setServiceAction(resume, surroundings, resumeQueue);
}

function listQueues({ client }: Service): WatchableList<Queue> {
  return {
    each: (options) => client.queues.each(options),
    watch: (options) => client.queues.watch(options),
    none: 'there are no queues yet',
    titles: ['QUEUE', 'STATE', 'WAITING', 'CLAIMED', 'RUNNING', 'COMPLETED', 'FAILED', 'DEAD'],
    alignments: ['left', 'left', 'right', 'right', 'right', 'right', 'right', 'right'],
    row: (queue) => [
      queue.queue,
      stateOf(queue),
      ...[queue.waiting, queue.by_status.claimed, queue.by_status.running].map(formatNumber),
      ...[queue.totals.completed, queue.totals.failed, queue.totals.dead].map(formatNumber),
    ],
  };
}

function stateOf({ paused, level }: Queue): string {
  if (paused) return 'paused';
  return level === 'none' ? 'open' : `open, ${level}`;
}

async function pauseQueue(service: Service, writing: WriteFlags, queue: string): Promise<Report> {
  const data = await service.client.queues.pause(queue, writeCall(service, writing));
  return writeReport(data, `${queue} is paused`);
}

async function resumeQueue(service: Service, writing: WriteFlags, queue: string): Promise<Report> {
  const data = await service.client.queues.resume(queue, writeCall(service, writing));
  return writeReport(data, `${queue} is open`);
}

function addLocks(program: Command, surroundings: CommandContext): void {
  const locks = program.command('locks');
  const list = addListOptions(locks.command('list'))
    .description('list the locks that are not free')
    .option('--owner <name>', 'only locks of this owner')
    .addHelpText('after', formatExamples('quorate locks list --owner deploy'));
  setListAction(list, surroundings, listLocks);
  const show = locks
    .command('show')
    .description('show the holder of a lock, and all who wait for it')
    .argument('<name>')
    .addHelpText('after', formatExamples('quorate locks show release-train'));
  setServiceAction(show, surroundings, showLock);
  addLockWrites(locks, surroundings);
}

function addLockWrites(locks: Command, surroundings: CommandContext): void {
  const acquire = addWriteOptions(locks.command('acquire'))
    .description('acquire a lock, and print its fencing token')
    .argument('<name>')
    .requiredOption('--owner <name>', 'owner of the lock')
    .option(
      '--ttl <duration>',
      'time until it expires unless it is renewed (default: 5m)',
      parseSeconds,
    )
    .option(
      '--lock-delay <duration>',
      'time before it is free again if its lease ends unreleased',
      parseSeconds,
    )
    .option('--wait <duration>', 'time to wait in line if the lock is not free', parseDelay)
    .addHelpText(
      'after',
      formatExamples('quorate locks acquire release-train --owner deploy --ttl 10m'),
    );
  setServiceAction(acquire, surroundings, acquireLock);
  const release = addWriteOptions(locks.command('release'))
    .description('release a lock')
    .argument('<name>')
    .argument('<fencing-token>', 'the token that acquire printed', parseWholeNumber)
    .requiredOption('--owner <name>', 'owner of the lock')
    .addHelpText('after', formatExamples('quorate locks release release-train 7 --owner deploy'));
  setServiceAction(release, surroundings, releaseLock);
}

interface OwnerFlags {
  readonly owner: string;
}

function listLocks(service: Service, { owner }: Partial<OwnerFlags>): WatchableList<Lock> {
  const which = owner === undefined ? {} : { owner };
  return {
    each: (options) => service.client.locks.each(which, options),
    watch: (options) => service.client.locks.watch(which, options),
    none: 'all locks are free',
    titles: ['LOCK', 'OWNER', 'FENCING TOKEN', 'HELD UNTIL', 'WAITING'],
    alignments: ['left', 'left', 'right'],
    row: (lock) => [...lockCells(lock, service.now), summarizeLine(lock)],
  };
}

function summarizeLine({ waiting = 0, waiters = [] }: Lock): string {
  const [next] = waiters;
  return next === undefined ? '-' : `${formatNumber(waiting)}, next is ${next.owner}`;
}

async function showLock({ client, call, now }: Service, _: object, name: string): Promise<Report> {
  const lock = await client.locks.get(name, call);
  if (lock === undefined)
    return { exit: EXIT.fine, data: { state: 'free', name }, lines: [`${name} is free`] };
  return { exit: EXIT.fine, data: lock, lines: [describeLock(lock, now), ...lineTable(lock, now)] };
}

function describeLock(lock: Lock, now: number): string {
  if (lock.state === 'delayed')
    return `${lock.last_owner} lost ${lock.name}; it is free ${formatRelativeTime(lock.blocked_until, now)}`;
  const [since, until] = [lock.acquired_at, lock.deadline_at].map((at) =>
    formatRelativeTime(at, now),
  );
  return `${lock.owner} holds ${lock.name}, fencing token ${lock.token}; acquired ${since}, the lease ends ${until}`;
}

function lineTable({ waiters = [] }: Lock, now: number): readonly string[] {
  if (waiters.length === 0) return ['nobody waits'];
  const rows = waiters.map(({ owner, joined_at }, ahead) => [
    String(ahead + 1),
    owner,
    formatRelativeTime(joined_at, now),
  ]);
  return ['', ...formatColumns([['POSITION', 'OWNER', 'JOINED'], ...rows], ['right'])];
}

function lockCells(lock: Lock, now: number): readonly string[] {
  if (lock.state === 'held')
    return [lock.name, lock.owner, String(lock.token), formatRelativeTime(lock.deadline_at, now)];
  return [
    lock.name,
    `- (was ${lock.last_owner})`,
    '-',
    `free ${formatRelativeTime(lock.blocked_until, now)}`,
  ];
}

type AcquireFlags = WriteFlags &
  OwnerFlags & { readonly ttl?: number; readonly lockDelay?: number; readonly wait?: number };

async function acquireLock(
  service: Service,
  acquiring: AcquireFlags,
  name: string,
): Promise<Report> {
  const { owner, ttl, lockDelay, wait = 0 } = acquiring;
  const acquisition = {
    owner,
    wait_seconds: wait,
    ...(ttl !== undefined && { ttl_seconds: ttl }),
    ...(lockDelay !== undefined && { lock_delay_seconds: lockDelay }),
  };
  const data = await service.client.locks.acquire(name, acquisition, writeCall(service, acquiring));
  return writeReport(data, `${owner} holds ${name}, fencing token ${data.token}`);
}

async function releaseLock(
  service: Service,
  { owner, ...writing }: WriteFlags & OwnerFlags,
  name: string,
  token: number,
): Promise<Report> {
  const call = writeCall(service, writing);
  const data = await service.client.locks.release(name, { owner, token }, call);
  return writeReport(data, `${name} is free`);
}

const STATUSES = ['assigned', 'running', 'completed', 'failed'] as const;

function addAssignments(program: Command, surroundings: CommandContext): void {
  const command = addListOptions(program.command('assignments'))
    .addOption(new Option('--status <status>', 'only jobs in this status').choices(STATUSES))
    .option('--node <name>', 'only jobs of this node')
    .addHelpText('after', formatExamples('quorate assignments --status running'));
  setListAction(command, surroundings, listAssignments);
}

interface AssignmentFlags {
  readonly node?: string;
  readonly status?: Assignment['status'];
}

function listAssignments(
  service: Service,
  { node, status }: AssignmentFlags,
): WatchableList<Assignment> {
  const which = { ...(node !== undefined && { node }), ...(status !== undefined && { status }) };
  return {
    each: (options) => service.client.assignments.each(which, options),
    watch: (options) => service.client.assignments.watch(which, options),
    none: 'there are no such assignments',
    titles: ['JOB', 'STATUS', 'NODE', 'TYPE', 'FENCING TOKEN', 'ASSIGNED', 'MOVED'],
    alignments: ['left', 'left', 'left', 'left', 'right', 'left', 'right'],
    row: (job) => [
      job.job_id,
      job.status,
      job.node_id,
      job.job_type,
      String(job.token),
      formatRelativeTime(job.assigned_at, service.now),
      `${job.reassigned_count} times`,
    ],
  };
}
