/** The alert rules, the queries of the Grafana dashboard and the metrics, checked by `promtool` of Prometheus. */
import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { connect } from '../../src/client/client.ts';
import { serveNode } from '../client/served.ts';
import { temporaryFolder } from '../support/folder.ts';

const DEPLOY = join(import.meta.dirname, '../../docs/deploy');
const ALERTS = join(DEPLOY, 'prometheus-alerts.yml');

/** For each alert: a series, its values minute by minute while all is well, and in trouble. */
const CASES = [
  ['QuorateNodeDown', 'up{}', '1x10', '0x10'],
  ['QuorateDown', 'up{}', '1x10', '1 1 stale'],
  ['QuorateNoLeader', 'quorate_leader_known{}', '1x9 0', '0x10'],
  ['QuorateNoSpareVoter', 'quorate_voters_alive{}', '4x10', '3x10'],
  ['QuorateDiskNearlyFull', 'quorate_log_disk_used_ratio{}', '0.8x10', '0.9x10'],
  ['QuorateDiskSilent', 'quorate_log_write_waits_seconds{}', '0.1x10', '0+60x10'],
  ['QuorateRefusesWrites', 'quorate_log_backpressure_level{}', '2x10', '3x10'],
  ['QuorateDivergence', 'quorate_divergences{}', '0x10', '0x9 1'],
  ['QuorateClockOff', 'quorate_clock_offset_seconds{}', '0.5x10', '-3x10'],
  ['QuorateLoopInTrouble', 'quorate_troubled_loops{}', '0x10', '1x10'],
  ['QuorateWorkNotClaimed', 'quorate_work_oldest_pending_seconds{}', '0+60x10', '3600+60x10'],
  ['QuorateWorkDead', 'quorate_work_events_total{event="dead"}', '0x10', '_x9 1'],
] as const;

function promtool(words: readonly string[], input?: string): { code: number | null; said: string } {
  const { error, status, stdout, stderr } = spawnSync('promtool', words, {
    input,
    encoding: 'utf8',
  });
  if (error)
    throw new Error('install promtool; Debian 12 has it in `prometheus`', { cause: error });
  return { code: status, said: stdout + stderr };
}

/** Runs unit tests of rules. JSON is YAML, too. */
async function expectPassed(tests: readonly object[]): Promise<void> {
  const file = join(await temporaryFolder(), 'tests.yml');
  writeFileSync(file, JSON.stringify({ rule_files: [ALERTS], tests }));
  const { code, said } = promtool(['test', 'rules', file]);
  expect(code, said).toBe(0);
}

/** With the labels that Prometheus adds when it scrapes. */
function scraped(series: string, values: string): object {
  return { series: series.replace('{', '{job="quorate",instance="node-1",'), values };
}

/** A test that each query has a result after ten minutes, or that none has. */
function scenario(
  input_series: readonly object[],
  queries: readonly string[],
  isFound: boolean,
  eval_time = '10m',
): object {
  const exp_samples = isFound ? [{ labels: '{}', value: 1 }] : [];
  const promql_expr_test = queries.map((query) => ({
    expr: `group(${query})`,
    eval_time,
    exp_samples,
  }));
  return { interval: '1m', input_series, promql_expr_test };
}

async function metricsOfNode(): Promise<string> {
  const { url } = await serveNode();
  const { work } = connect(url);
  await work.add({ work_id: 'w1' });
  await fetch(`${url}/v1/work/missing`);
  return (await fetch(`${url}/metrics`)).text();
}

test('the alert rules are valid, and each has a case here', () => {
  const { code, said } = promtool(['check', 'rules', '--lint-fatal', ALERTS]);
  expect(code, said).toBe(0);
  expect(said).toContain(`${CASES.length} rules found`);
});

test.each(CASES)('%s fires in trouble, and not otherwise', async (alert, series, well, trouble) => {
  const firing = [`ALERTS{alertname="${alert}",alertstate="firing"}`];
  const voters = scraped('quorate_voters{}', '5x10');
  await expectPassed([
    scenario([voters, scraped(series, well)], firing, false),
    scenario([voters, scraped(series, trouble)], firing, true),
  ]);
});

test.each([
  ['an item dies', '1x40', '4x35 5x4', true],
  ['an item dies before its queue was scraped', '1x40', '_x35 1x5', true],
  ['items died long ago', '1x40', '4x40', false],
  ['the node catches up after a restart', '1x40', '4x33 1 2 4x4', false],
  ['Prometheus sees the cluster for the first time', '_x35 1x5', '_x35 4x5', false],
])('QuorateWorkDead, when %s', async (_when, up, dead, fires) => {
  const series = [scraped('up{}', up), scraped('quorate_work_events_total{event="dead"}', dead)];
  await expectPassed([scenario(series, ['ALERTS{alertname="QuorateWorkDead"}'], fires, '40m')]);
});

test('each query of the Grafana dashboard finds series that a node serves', async () => {
  const { panels } = JSON.parse(readFileSync(join(DEPLOY, 'grafana-dashboard.json'), 'utf8')) as {
    panels: { targets?: { expr: string }[] }[];
  };
  const queries = panels
    .flatMap(({ targets = [] }) => targets)
    .map(({ expr }) => expr.replaceAll('$job', 'quorate').replaceAll('$__rate_interval', '5m'));
  expect(queries.length).toBeGreaterThan(15);
  const series = [...(await metricsOfNode()).matchAll(/^(\w+)(\{.*\})? \S+$/gm)].map(
    ([, name, labels = '{}']) => scraped(`${name}${labels}`, '0+1x10'),
  );
  await expectPassed([scenario(series, queries, true)]);
});

test('the metrics follow the conventions', async () => {
  expect(promtool(['check', 'metrics'], await metricsOfNode())).toEqual({ code: 0, said: '' });
});
