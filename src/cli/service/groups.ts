/** `quorate groups …` creates, seals, destroys and lists groups, which are separate logs for jobs and gates. */
import { type Command, InvalidArgumentError } from 'commander';
import type { GroupSummary } from '../../client/client.ts';
import { parseNames, parseSeconds } from '../terminal/arguments.ts';
import { type ExitCallback, formatExamples } from '../terminal/declare.ts';
import type { Invocation } from '../terminal/screen.ts';
import { formatRelativeTime, formatNumber } from '../terminal/layout.ts';
import type { Report } from '../terminal/report.ts';
import { setServiceAction, type Service, type CommandContext } from '../terminal/connection.ts';
import { listCall, listReport, type ListFlags, addListOptions } from '../terminal/listing.ts';
import {
  writeCall,
  addWriteOptions,
  type WriteFlags,
  writeReport,
} from '../terminal/write-options.ts';

export function addGroupCommands(
  program: Command,
  invocation: Invocation,
  ends: ExitCallback,
): void {
  const groups = program.command('groups');
  for (const declare of [addWriteCommands, addListCommands]) declare(groups, { invocation, ends });
}

function addWriteCommands(groups: Command, surroundings: CommandContext): void {
  const named = (verb: string, description: string): Command =>
    addWriteOptions(groups.command(verb))
      .description(description)
      .argument('<group>', 'job/<id> or gate/<id>', groupName)
      .addHelpText('after', formatExamples(`quorate groups ${verb} job/load-test-7`));
  const create = named('create', 'create a group')
    .option(
      '--voters <names>',
      'nodes that hold its log, with commas between them; by default the voters of main',
      parseNames,
    )
    .option(
      '--seal-after <duration>',
      'seal the group of a job this long after the job has ended, such as 1m',
      parseSeconds,
    );
  setServiceAction(create, surroundings, createGroup);
  setServiceAction(
    named('seal', 'end a group, and keep its log for audits'),
    surroundings,
    sealGroup,
  );
  setServiceAction(named('destroy', 'end a group, and delete its log'), surroundings, destroyGroup);
}

function groupName(text: string): string {
  if (/^(job|gate)\/./.test(text)) return text;
  throw new InvalidArgumentError('write a name like job/7 or gate/east.');
}

function addListCommands(groups: Command, surroundings: CommandContext): void {
  const list = (verb: string, description: string): Command =>
    addListOptions(groups.command(verb))
      .description(description)
      .addHelpText('after', formatExamples(`quorate groups ${verb}`));
  setServiceAction(list('list', 'list the living groups of a node'), surroundings, listGroups);
  setServiceAction(
    list('jobs', 'count the jobs of each group by status'),
    surroundings,
    listSummaries,
  );
  setServiceAction(
    list('sealed', 'list the sealed groups whose logs are kept'),
    surroundings,
    listSealed,
  );
}

async function createGroup(
  service: Service,
  creating: WriteFlags & { readonly voters?: readonly string[]; readonly sealAfter?: number },
  id: string,
): Promise<Report> {
  const { voters = [], sealAfter } = creating;
  const data = {
    id,
    kind: id.split('/')[0],
    voters,
    ...(sealAfter !== undefined && { seal_after_seconds: sealAfter }),
  };
  const answer = await service.client.propose('create_group', data, writeCall(service, creating));
  return writeReport(answer, `${id} is created`);
}

async function sealGroup(service: Service, writing: WriteFlags, id: string): Promise<Report> {
  const answer = await service.client.groups.seal(id, writeCall(service, writing));
  return writeReport(answer, `${id} is sealed at entry ${answer.index}`);
}

async function destroyGroup(service: Service, writing: WriteFlags, id: string): Promise<Report> {
  const answer = await service.client.groups.destroy(id, writeCall(service, writing));
  return writeReport(answer, `${id} is destroyed`);
}

function listGroups(service: Service, listing: ListFlags): Promise<Report> {
  async function* groups() {
    yield* await service.client.groups.list(listCall(service, listing));
  }
  return listReport(service, groups(), listing, {
    none: 'there are no groups',
    titles: ['GROUP', 'STATE', 'VOTERS'],
    row: ({ group, state, voters }) => [group, state, voters.join(', ')],
  });
}

function listSummaries(service: Service, listing: ListFlags): Promise<Report> {
  return listReport(service, service.client.groups.summaries(listCall(service, listing)), listing, {
    none: 'no group besides main has jobs',
    titles: ['GROUP', 'JOBS', 'INSIDE DATACENTERS'],
    row: (it) => [`${it.group}@${it.incarnation}`, countsOf(it.jobs), countsOf(it.dc_jobs)],
  });
}

function countsOf(counts: GroupSummary['jobs']): string {
  return counts.map(({ status, count }) => `${formatNumber(count)} ${status}`).join(', ') || '-';
}

function listSealed(service: Service, listing: ListFlags): Promise<Report> {
  return listReport(service, service.client.groups.sealed(listCall(service, listing)), listing, {
    none: 'no sealed log is kept',
    titles: ['GROUP', 'ENTRIES', 'SEALED', 'EXPIRES', 'DIGEST'],
    alignments: ['left', 'right'],
    row: (log) => [
      `${log.id}@${log.incarnation}`,
      formatNumber(log.sealed_index),
      formatRelativeTime(log.sealed_at, service.now),
      formatRelativeTime(log.kept_until, service.now),
      log.sealed_root,
    ],
  });
}
