/**
 * Settings that are older than the log name other voters: the node says so, and follows the log. `test/cli/cluster/raft.deep.test.ts` has
 * the command that changes the voters, `removed.test.ts` what becomes of those that no longer vote.
 */
import { expect, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import type { ClusterProcesses } from '../../support/processes/cluster-processes.ts';
import { startCluster } from '../../support/processes/fixtures.ts';
import { until } from '../../support/condition.ts';
import { quorate } from '../../support/processes/quorate-command.ts';

/** Another change is in progress, there is no leader, or the outcome is not known. */
const LATER = /another change is in progress|no leader|leader has changed|before you repeat it/;

/** `quorate voters set …` until it is done. */
async function setVoters(cluster: ClusterProcesses, at: string, ...words: readonly string[]) {
  return until(words.join(' '), async () => {
    const { url } = cluster.node(at);
    const { code, stdout, stderr } = await quorate('voters', 'set', ...words, '--url', url);
    if (code !== 0 && !LATER.test(stderr)) throw new Error(stderr);
    return code === 0 && stdout;
  });
}

async function voterConfigOf(cluster: ClusterProcesses, id: string): Promise<unknown> {
  return (await connect(cluster.node(id).url).cluster.status()).voter_config;
}

test('settings that name other voters than the log are warned of once at the start, and shown', async () => {
  const cluster = await startCluster(['a', 'b', 'c']);
  const all = ['a', 'b', 'c'];
  expect(await voterConfigOf(cluster, 'a')).toMatchObject({
    said: all,
    committed: all,
    matches: true,
  });
  await setVoters(cluster, 'a', 'a,b', '--learners', 'c');
  for (const id of ['a', 'b']) await cluster.node(id).stop();
  await cluster.start('a');
  // Nobody leads who could say how far its log is committed.
  const warnings = (): number =>
    cluster.node('a').output.match(/"level":40.*voters_of_settings_differ_from_log/g)?.length ?? 0;
  await until('it is warned of', () => Promise.resolve(warnings() > 0));
  await cluster.start('b');
  await cluster.ready('a');
  const shown = await until('it knows the voters', async () => {
    const config = (await voterConfigOf(cluster, 'a')) as { readonly matches: boolean } | null;
    return config?.matches === false && config;
  });
  expect(shown).toEqual({
    said: all,
    committed: ['a', 'b'],
    said_hash: expect.stringMatching(/^[0-9a-f]{16}$/),
    committed_hash: expect.stringMatching(/^[0-9a-f]{16}$/),
    matches: false,
  });
  expect(warnings()).toBe(1);
  const { stdout } = await quorate('status', '--url', cluster.node('a').url);
  expect(stdout).toMatch(/the settings name the voters a, b, c, but the log has others/);

  // Whoever was told of nobody is not warned.
  await cluster.node('b').stop();
  await cluster.start('b', {});
  await cluster.ready('b');
  expect(await voterConfigOf(cluster, 'b')).toBeNull();
  expect(cluster.node('b').output).not.toMatch(/voters_of_settings/);
});
