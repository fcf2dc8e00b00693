/** The log names who administered a cluster, and why its leader changed. */
import { expect, test } from 'vitest';
import { connect, type LogEntry } from '../../../src/client/client.ts';
import { RULES_VERSION } from '../../../src/projections/state-machine/rules.ts';
import { quorate } from '../../cli/command.ts';
import { until } from '../../support/condition.ts';
import { type Member, startCluster } from '../running-cluster.ts';

/** Waits for an entry of this type whose data contains `words`. */
function untilEntry(
  { node }: Member,
  type: string,
  words: string,
  group = 'main',
): Promise<LogEntry> {
  return until(`${group} has ${type} with ${words}`, async () => {
    const { items } = await connect(node.url).log.read({ types: [type], group });
    return items.findLast(({ data }) => JSON.stringify(data).includes(words));
  });
}

function untilDone(member: Member, path: string, body: object, method?: string): Promise<boolean> {
  return until(
    `${path} succeeds`,
    async () => (await member.ask(path, body, method)).status === 200,
  );
}

test('a follower forwards the operator with a transfer and with new voters, and a leader that stops says so', async () => {
  const [, second, third] = (await startCluster(3)) as [Member, Member, Member];
  await untilEntry(second, 'raise_rules_version', `"version":${RULES_VERSION}`);
  await untilEntry(third, 'raise_rules_version', `"version":${RULES_VERSION}`);
  await until(
    'n2 leads',
    async () => (await quorate(['raft', 'transfer', 'n2', '--url', third.node.url])).exit === 0,
  );
  expect(await untilEntry(third, 'no_op', '"n2"')).toMatchObject({
    actor: 'loopback',
    data: { reason: 'leadership was handed to it by n1: it was asked to, by loopback' },
  });

  await untilDone(third, '/v1/commands', { type: 'create_job_raft', data: { job_id: '7' } });
  await untilDone(third, '/v1/commands', {
    group: 'job/7',
    type: 'set_job',
    data: { job_id: '7' },
  });
  await untilDone(third, '/v1/raft/transfer?group=job/7', {});
  expect((await untilEntry(third, 'no_op', 'asked to', 'job/7')).actor).toBe('loopback');

  await untilDone(third, '/v1/voters', { voters: ['n1', 'n2'], learners: ['n3'] }, 'PUT');
  const { items } = await connect(second.node.url).log.read({ types: ['configuration'] });
  expect(items.filter(({ actor }) => actor === 'loopback')).toHaveLength(1);

  await untilDone(third, '/v1/voters', { voters: ['n1', 'n2', 'n3'] }, 'PUT');
  await until(
    'the change is complete',
    async () => ((await second.raft())['outgoing'] as unknown[]).length === 0,
  );
  await second.node.stop();
  expect((await untilEntry(third, 'no_op', 'by n2: it stops')).actor).toBe('engine');
});
