/** `quorate upgrade …` shows the progress of a rolling upgrade, and finishes it. */
import type { Command } from 'commander';
import { z } from 'zod';
import { EXIT } from '../terminal/exit.ts';
import {
  type ConnectionFlags,
  addConnectionOptions,
  type ExitCallback,
  formatExamples,
  type OutputFlags,
  awaitAndPrint,
} from '../terminal/declare.ts';
import type { Invocation, Screen } from '../terminal/screen.ts';
import { formatColumns, formatTime } from '../terminal/layout.ts';
import { parseResponse } from '../terminal/node-address.ts';
import type { Report } from '../terminal/report.ts';
import { withNode } from '../terminal/connection.ts';

const UPGRADE = z.object({
  rules_version: z.number(),
  supported: z.number().nullable(),
  behind: z.array(z.string()),
  finishes_at: z.number().nullable(),
  nodes: z.array(
    z.object({
      node_id: z.string(),
      part: z.string(),
      rules_version: z.number().nullable(),
      build: z.string().nullable(),
    }),
  ),
});
type Upgrade = z.output<typeof UPGRADE>;

export function addUpgradeCommands(
  program: Command,
  invocation: Invocation,
  ends: ExitCallback,
): void {
  const upgrade = program.command('upgrade');
  addConnectionOptions(upgrade.command('status'), invocation)
    .description('show the rules version in force, and the newest one that each node supports')
    .addHelpText(
      'after',
      formatExamples('quorate upgrade status', 'quorate upgrade status -o json'),
    )
    .action((options: ConnectionFlags & OutputFlags) =>
      ends(awaitAndPrint(invocation, options, upgradeStatus(invocation, options))),
    );
  addConnectionOptions(upgrade.command('finish'), invocation)
    .description(
      'put the newest rules version in force; after that, no node can go back to the last release',
    )
    .addHelpText('after', formatExamples('quorate upgrade finish'))
    .action((options: ConnectionFlags & OutputFlags) =>
      ends(awaitAndPrint(invocation, options, finishUpgrade(invocation, options))),
    );
}

function upgradeStatus(invocation: Invocation, asking: ConnectionFlags): Promise<Report> {
  return withNode(invocation, asking, async ({ client, call, screen }) =>
    reportOf(screen, await client.cluster.upgrade(call)),
  );
}

function finishUpgrade(invocation: Invocation, asking: ConnectionFlags): Promise<Report> {
  return withNode(invocation, asking, async ({ client, call, screen }) =>
    reportOf(screen, await client.cluster.finishUpgrade(call)),
  );
}

function reportOf(screen: Screen, data: unknown): Report {
  const upgrade = parseResponse(UPGRADE, data);
  const titles = ['NODE', 'PART', 'BUILD', 'RULES'].map((title) => screen.paint('dim', title));
  const rows = upgrade.nodes.map(({ node_id, part, build, rules_version }) => [
    node_id,
    part,
    build ?? '-',
    rules_version === null ? 'does not answer' : `up to ${rules_version}`,
  ]);
  const lines = [...nextStep(upgrade), '', ...formatColumns([titles, ...rows])];
  return { exit: EXIT.fine, data, lines };
}

function nextStep({ rules_version, supported, behind, finishes_at }: Upgrade): readonly string[] {
  const inForce = `rules version ${rules_version} is in force`;
  if (finishes_at !== null)
    return [
      `${inForce}; every node knows version ${supported}`,
      `finish the upgrade with \`quorate upgrade finish\`; the leader does it at ${formatTime(finishes_at)}`,
    ];
  if (behind.length === 0) return [`${inForce}; there is nothing to finish`];
  return [inForce, `to be replaced or started first: ${behind.join(', ')}`];
}
