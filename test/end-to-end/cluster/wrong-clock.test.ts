/** A node whose wall clock is an hour ahead: it says so, and leaves leading to others. */
import { expect, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import { unlessRefused } from '../../support/processes/refused.ts';
import { startCluster } from '../../support/processes/fixtures.ts';
import type { ClusterProcesses } from '../../support/processes/cluster-processes.ts';
import { until } from '../../support/condition.ts';
import { quorate } from '../../support/processes/quorate-command.ts';

const HOUR = 3_600_000;
/** Only what the process takes for the time; how fast it passes stays as it is. */
const AHEAD = `const real = Date.now; Date.now = () => real() + ${HOUR};`;
const UNDER = ['env', `NODE_OPTIONS=--import=data:text/javascript,${encodeURIComponent(AHEAD)}`];

async function clockOf(cluster: ClusterProcesses, id: string) {
  return (await connect(cluster.node(id).url).cluster.raft()).clock!;
}

test('a clock that is an hour ahead is warned of once and shown, and its node does not stay the leader', async () => {
  const cluster = await startCluster(['a', 'b', 'c']);
  await cluster.node('c').stop();
  await cluster.start('c', undefined, { under: UNDER });
  await cluster.ready('c');
  const shown = await until('c knows', async () => {
    const clock = await clockOf(cluster, 'c');
    return clock.is_off && clock.heard === 2 && clock;
  });
  expect(Math.abs(shown.offset_ms - HOUR)).toBeLessThan(2_000);
  const metrics = { method: 'GET', path: '/metrics' } as const;
  const { body } = await connect(cluster.node('c').url).reply(metrics);
  const text = Buffer.from(body).toString();
  const metric = Number(/^quorate_clock_offset_seconds (\S+)$/m.exec(text)?.[1]);
  expect(Math.abs(metric - 3_600)).toBeLessThan(2);
  for (const id of ['a', 'b']) expect((await clockOf(cluster, id)).is_off).toBe(false);
  expect(cluster.node('c').output.match(/"level":40.*"clock_off"/g)).toHaveLength(1);

  const { stdout } = await quorate('raft', 'status', '--url', cluster.node('c').url);
  expect(stdout).toMatch(
    /clock +3 (?:600|599) \d{3} ms ahead of the median of the voters: correct this clock/,
  );

  // Made the leader by hand, it goes; and what it wrote as one is there.
  const first = await cluster.leader();
  // It may give the office back before this is answered.
  await unlessRefused(connect(cluster.node(first).url).cluster.transfer('c'), [409, 503, 504]);
  await until('another leads', async () => (await cluster.leader()) !== 'c');
  const written = await cluster.write('c');
  // Where the leader dies, the other takes the office, at once or from it.
  const second = await cluster.leader();
  await cluster.kill(second);
  const third = second === 'a' ? 'b' : 'a';
  await until(`${third} leads`, async () => (await cluster.leader()) === third);
  expect(await cluster.reads(third, written)).toBe(200);
});
