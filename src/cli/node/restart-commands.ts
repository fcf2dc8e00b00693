/** Declares the commands that restart nodes: `supervise` and `rolling-restart`. */
import { type Command, InvalidArgumentError } from 'commander';
import { integerParser, parseDelay } from '../terminal/arguments.ts';
import {
  addConnectionOptions,
  awaitAndPrint,
  type ExitCallback,
  formatExamples,
  type OutputFlags,
} from '../terminal/declare.ts';
import type { Invocation } from '../terminal/screen.ts';
import type { RollingFlags } from './rolling-restart.ts';
import type { SuperviseOptions } from './supervise.ts';

type SuperviseFlags = Omit<SuperviseOptions, 'words' | 'settings'>;

function parsePositiveDelay(text: string): number {
  const seconds = parseDelay(text);
  if (seconds > 0) return seconds;
  throw new InvalidArgumentError('write a duration above 0, like 10s.');
}

export function addSupervise(program: Command, invocation: Invocation, ends: ExitCallback): void {
  program
    .command('supervise')
    .argument('<command...>', 'the command that starts the node, after --')
    .option(
      '--grace <duration>',
      'seconds, or a duration, for which /health must fail',
      parseDelay,
      300,
    )
    .option(
      '--interval <duration>',
      'seconds, or a duration, between checks',
      parsePositiveDelay,
      10,
    )
    .option('--url <address>', 'address of the node; default: where `quorate start` listens')
    .addHelpText(
      'after',
      formatExamples(
        'quorate supervise -- quorate start --config /etc/quorate/node.conf',
        'quorate supervise --grace 2m --url http://127.0.0.1:8770 -- ./run-node.sh',
      ),
    )
    .action(async (words: readonly string[], flags: SuperviseFlags) => {
      const { supervise } = await import('./supervise.ts');
      const { settingsAmong } = await import('./commands.ts');
      await ends(supervise(invocation, { ...flags, words, settings: settingsAmong(words) }));
    });
}

export function addRollingRestart(
  program: Command,
  invocation: Invocation,
  ends: ExitCallback,
): void {
  const command = program
    .command('rolling-restart')
    .requiredOption(
      '--command <script>',
      'shell command that restarts one machine; it gets NODE_ID, NODE_HOST and NODE_ROLE',
    )
    .option(
      '--parallel <count>',
      'learners and machines to restart at once',
      integerParser(1, 1000),
      10,
    )
    .option(
      '--timeout <duration>',
      'seconds, or a duration, for the command and for each wait',
      parsePositiveDelay,
      300,
    )
    .option('--pause <duration>', 'seconds, or a duration, to wait between voters', parseDelay, 0)
    .option('--nodes-only', 'leave out the machines that run only an agent or a worker')
    .option('--allow-outage', 'restart a voter even if the others are no majority')
    .option('--dry-run', 'show the order, and restart nothing')
    .addHelpText(
      'after',
      formatExamples(
        `quorate rolling-restart --command 'ssh "ubuntu@$NODE_HOST" sudo systemctl restart quorate' --nodes-only`,
      ),
    );
  addConnectionOptions(command, invocation).action(async (flags: RollingFlags & OutputFlags) => {
    const { rollingRestart } = await import('./rolling-restart.ts');
    await ends(awaitAndPrint(invocation, flags, rollingRestart(invocation, flags)));
  });
}
