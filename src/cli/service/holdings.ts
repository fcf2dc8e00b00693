/** Implements `quorate queues …`, `quorate locks …` and `quorate assignments`. */
import { type Command, Option } from 'commander';
import type { Assignment, Lock, Queue } from '../../client/client.ts';
import { seconds, wholeNumber } from '../terminal/arguments.ts';
import { type Ends, examples } from '../terminal/declare.ts';
import type { Invocation } from '../terminal/screen.ts';
import { fromNow, grouped } from '../terminal/layout.ts';
import type { Report } from '../terminal/report.ts';
import { acts, type Service, type Surroundings } from '../terminal/connection.ts';
import { listCall, listed, type Listing, lists } from '../terminal/listing.ts';
import { writeCall, writes, type Writing, written } from '../terminal/writing.ts';

export function addHoldingCommands(program: Command, invocation: Invocation, ends: Ends): void {
  for (const declare of [addQueues, addLocks, addAssignments])
    declare(program, { invocation, ends });
}

function addQueues(program: Command, surroundings: Surroundings): void {
  const queues = program.command('queues').description('list, pause and resume queues of work');
  const list = lists(queues.command('list'))
    .description('list queues with their contents')
    .addHelpText('after', examples('quorate queues list'));
  acts(list, surroundings, listQueues);
  const pause = writes(queues.command('pause'))
    .description('stop handing out work of a queue; work can still be added')
    .argument('<queue>')
    .addHelpText('after', examples('quorate queues pause training'));
  acts(pause, surroundings, pauseQueue);
  const resume = writes(queues.command('resume'))
    .description('hand out work of a paused queue again')
    .argument('<queue>')
    .addHelpText('after', examples('quorate queues resume training'));
  acts(resume, surroundings, resumeQueue);
}

function listQueues(service: Service, options: Listing): Promise<Report> {
  return listed(service, service.client.queues.each(listCall(service, options)), options, {
    none: 'there are no queues yet',
    titles: ['QUEUE', 'STATE', 'WAITING', 'CLAIMED', 'RUNNING', 'COMPLETED', 'FAILED', 'DEAD'],
    alignments: ['left', 'left', 'right', 'right', 'right', 'right', 'right', 'right'],
    row: (queue) => [
      queue.queue,
      stateOf(queue),
      ...[queue.waiting, queue.by_status.claimed, queue.by_status.running].map(grouped),
      ...[queue.totals.completed, queue.totals.failed, queue.totals.dead].map(grouped),
    ],
  });
}

function stateOf({ paused, level }: Queue): string {
  if (paused) return 'paused';
  return level === 'none' ? 'open' : `open, ${level}`;
}

async function pauseQueue(service: Service, writing: Writing, queue: string): Promise<Report> {
  const data = await service.client.queues.pause(queue, writeCall(service, writing));
  return written(data, `${queue} is paused`);
}

async function resumeQueue(service: Service, writing: Writing, queue: string): Promise<Report> {
  const data = await service.client.queues.resume(queue, writeCall(service, writing));
  return written(data, `${queue} is open`);
}

function addLocks(program: Command, surroundings: Surroundings): void {
  const locks = program.command('locks').description('list, acquire and release locks');
  const list = lists(locks.command('list'))
    .description('list the locks that are not free')
    .option('--owner <name>', 'only locks of this owner')
    .addHelpText('after', examples('quorate locks list --owner deploy'));
  acts(list, surroundings, listLocks);
  const acquire = writes(locks.command('acquire'))
    .description('acquire a lock, and print its fencing token')
    .argument('<name>')
    .requiredOption('--owner <name>', 'owner of the lock')
    .option('--ttl <duration>', 'time until it expires unless it is renewed (default: 5m)', seconds)
    .option(
      '--lock-delay <duration>',
      'time before it is free again if its lease ends unreleased',
      seconds,
    )
    .addHelpText('after', examples('quorate locks acquire release-train --owner deploy --ttl 10m'));
  acts(acquire, surroundings, acquireLock);
  const release = writes(locks.command('release'))
    .description('release a lock')
    .argument('<name>')
    .argument('<fencing-token>', 'the token that acquire printed', wholeNumber)
    .requiredOption('--owner <name>', 'owner of the lock')
    .addHelpText('after', examples('quorate locks release release-train 7 --owner deploy'));
  acts(release, surroundings, releaseLock);
}

interface Owned {
  readonly owner: string;
}

function listLocks(service: Service, options: Listing & Partial<Owned>): Promise<Report> {
  const { owner } = options;
  const which = owner === undefined ? {} : { owner };
  return listed(service, service.client.locks.each(which, listCall(service, options)), options, {
    none: 'all locks are free',
    titles: ['LOCK', 'OWNER', 'FENCING TOKEN', 'HELD UNTIL'],
    alignments: ['left', 'left', 'right'],
    row: (lock) => lockCells(lock, service.now),
  });
}

function lockCells(lock: Lock, now: number): readonly string[] {
  if (lock.state === 'held')
    return [lock.name, lock.owner, String(lock.token), fromNow(lock.deadline_at, now)];
  return [lock.name, `- (was ${lock.last_owner})`, '-', `free ${fromNow(lock.blocked_until, now)}`];
}

type Acquiring = Writing & Owned & { readonly ttl?: number; readonly lockDelay?: number };

async function acquireLock(service: Service, acquiring: Acquiring, name: string): Promise<Report> {
  const { owner, ttl, lockDelay } = acquiring;
  const acquisition = {
    owner,
    ...(ttl !== undefined && { ttl_seconds: ttl }),
    ...(lockDelay !== undefined && { lock_delay_seconds: lockDelay }),
  };
  const data = await service.client.locks.acquire(name, acquisition, writeCall(service, acquiring));
  return written(data, `${owner} holds ${name}, fencing token ${data.token}`);
}

async function releaseLock(
  service: Service,
  { owner, ...writing }: Writing & Owned,
  name: string,
  token: number,
): Promise<Report> {
  const call = writeCall(service, writing);
  const data = await service.client.locks.release(name, { owner, token }, call);
  return written(data, `${name} is free`);
}

const STATUSES = ['assigned', 'running', 'completed', 'failed'] as const;

function addAssignments(program: Command, surroundings: Surroundings): void {
  const command = lists(program.command('assignments'))
    .description('list job assignments')
    .addOption(new Option('--status <status>', 'only jobs in this status').choices(STATUSES))
    .option('--node <name>', 'only jobs of this node')
    .addHelpText('after', examples('quorate assignments --status running'));
  acts(command, surroundings, listAssignments);
}

type AssignmentListing = Listing & {
  readonly node?: string;
  readonly status?: Assignment['status'];
};

function listAssignments(service: Service, options: AssignmentListing): Promise<Report> {
  const { node, status } = options;
  const which = { ...(node !== undefined && { node }), ...(status !== undefined && { status }) };
  const items = service.client.assignments.each(which, listCall(service, options));
  return listed(service, items, options, {
    none: 'there are no such assignments',
    titles: ['JOB', 'STATUS', 'NODE', 'TYPE', 'FENCING TOKEN', 'ASSIGNED', 'MOVED'],
    alignments: ['left', 'left', 'left', 'left', 'right', 'left', 'right'],
    row: (job) => [
      job.job_id,
      job.status,
      job.node_id,
      job.job_type,
      String(job.token),
      fromNow(job.assigned_at, service.now),
      `${job.reassigned_count} times`,
    ],
  });
}
