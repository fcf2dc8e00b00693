/** `quorate groups …` creates, seals, destroys and lists groups, which are separate logs for jobs and gates. */
import { type Command, InvalidArgumentError } from 'commander';
import type { GroupSummary } from '../../client/client.ts';
import { names } from '../terminal/arguments.ts';
import { type Ends, examples } from '../terminal/declare.ts';
import type { Invocation } from '../terminal/screen.ts';
import { fromNow, grouped } from '../terminal/layout.ts';
import type { Report } from '../terminal/report.ts';
import { acts, type Service, type Surroundings } from '../terminal/connection.ts';
import { listCall, listed, type Listing, lists } from '../terminal/listing.ts';
import { writeCall, writes, type Writing, written } from '../terminal/writing.ts';

export function addGroupCommands(program: Command, invocation: Invocation, ends: Ends): void {
  const groups = program
    .command('groups')
    .description('create, seal and list groups: logs of their own for jobs and gates');
  for (const declare of [change, look]) declare(groups, { invocation, ends });
}

function change(groups: Command, surroundings: Surroundings): void {
  const named = (verb: string, description: string): Command =>
    writes(groups.command(verb))
      .description(description)
      .argument('<group>', 'job/<id> or gate/<id>', groupName)
      .addHelpText('after', examples(`quorate groups ${verb} job/load-test-7`));
  const create = named('create', 'create a group').option(
    '--voters <names>',
    'nodes that hold its log, with commas between them; by default the voters of main',
    names,
  );
  acts(create, surroundings, createGroup);
  acts(named('seal', 'end a group, and keep its log for audits'), surroundings, sealGroup);
  acts(named('destroy', 'end a group, and delete its log'), surroundings, destroyGroup);
}

function groupName(text: string): string {
  if (/^(job|gate)\/./.test(text)) return text;
  throw new InvalidArgumentError('write a name like job/7 or gate/east.');
}

function look(groups: Command, surroundings: Surroundings): void {
  const list = (verb: string, description: string): Command =>
    lists(groups.command(verb))
      .description(description)
      .addHelpText('after', examples(`quorate groups ${verb}`));
  acts(list('list', 'list the living groups of a node'), surroundings, listGroups);
  acts(list('jobs', 'count the jobs of each group by status'), surroundings, listSummaries);
  acts(list('sealed', 'list the sealed groups whose logs are kept'), surroundings, listSealed);
}

async function createGroup(
  service: Service,
  creating: Writing & { readonly voters?: readonly string[] },
  id: string,
): Promise<Report> {
  const data = { id, kind: id.split('/')[0], voters: creating.voters ?? [] };
  const answer = await service.client.propose('create_group', data, writeCall(service, creating));
  return written(answer, `${id} is created`);
}

async function sealGroup(service: Service, writing: Writing, id: string): Promise<Report> {
  const answer = await service.client.groups.seal(id, writeCall(service, writing));
  return written(answer, `${id} is sealed at entry ${answer.index}`);
}

async function destroyGroup(service: Service, writing: Writing, id: string): Promise<Report> {
  const answer = await service.client.groups.destroy(id, writeCall(service, writing));
  return written(answer, `${id} is destroyed`);
}

function listGroups(service: Service, listing: Listing): Promise<Report> {
  async function* groups() {
    yield* await service.client.groups.list(listCall(service, listing));
  }
  return listed(service, groups(), listing, {
    none: 'there are no groups',
    titles: ['GROUP', 'STATE', 'VOTERS'],
    row: ({ group, state, voters }) => [group, state, voters.join(', ')],
  });
}

function listSummaries(service: Service, listing: Listing): Promise<Report> {
  return listed(service, service.client.groups.summaries(listCall(service, listing)), listing, {
    none: 'no group besides main has jobs',
    titles: ['GROUP', 'JOBS', 'INSIDE DATACENTERS'],
    row: (it) => [`${it.group}@${it.incarnation}`, countsOf(it.jobs), countsOf(it.dc_jobs)],
  });
}

function countsOf(counts: GroupSummary['jobs']): string {
  return counts.map(({ status, count }) => `${grouped(count)} ${status}`).join(', ') || '-';
}

function listSealed(service: Service, listing: Listing): Promise<Report> {
  return listed(service, service.client.groups.sealed(listCall(service, listing)), listing, {
    none: 'no sealed log is kept',
    titles: ['GROUP', 'ENTRIES', 'SEALED', 'EXPIRES', 'DIGEST'],
    alignments: ['left', 'right'],
    row: (log) => [
      `${log.id}@${log.incarnation}`,
      grouped(log.sealed_index),
      fromNow(log.sealed_at, service.now),
      fromNow(log.kept_until, service.now),
      log.sealed_root,
    ],
  });
}
