/** Declares the subcommands of `quorate log` for signed checkpoints and proofs. */
import type { Command } from 'commander';
import { integerParser } from '../../terminal/arguments.ts';
import {
  addConnectionOptions,
  awaitAndPrint,
  type ExitCallback,
  formatExamples,
  type OutputFlags,
  outputOption,
} from '../../terminal/declare.ts';
import type { Report } from '../../terminal/report.ts';
import type { Invocation } from '../../terminal/screen.ts';
import type { CheckProofOptions } from './check-proof.ts';
import type { CheckpointOptions, ProveOptions } from './checkpoint.ts';

type Print = (options: OutputFlags, report: Promise<Report>) => Promise<void>;

export const KEYS_HELP = 'file with the public keys that you trust, one per line';
const OUT_HELP = 'file to write (default: stdout)';

export function addProofCommands(log: Command, invocation: Invocation, ends: ExitCallback): void {
  const print: Print = (options, report) => ends(awaitAndPrint(invocation, options, report));
  addCheckpoint(log, invocation, print);
  addProve(log, invocation, print);
  addCheckProof(log, invocation, print);
  addKeyCommands(log, invocation, print);
}

function addCheckpoint(log: Command, invocation: Invocation, print: Print): void {
  addConnectionOptions(log.command('checkpoint'), invocation)
    .description('print a signed checkpoint of the log, to keep outside the cluster')
    .option('--group <name>', 'the group whose log to sign (default: main, or that of --extends)')
    .option('--extends <file>', 'fail unless the log continues this earlier checkpoint')
    .option('--keys <file>', `${KEYS_HELP}; fail unless one of them has signed`)
    .option('--out <file>', OUT_HELP)
    .addHelpText(
      'after',
      formatExamples(
        'quorate log checkpoint --out main.checkpoint',
        'quorate log checkpoint --extends main.checkpoint --out main.checkpoint',
      ),
    )
    .action(async (options: CheckpointOptions & OutputFlags) =>
      print(options, (await import('./checkpoint.ts')).logCheckpoint(invocation, options)),
    );
}

function addProve(log: Command, invocation: Invocation, print: Print): void {
  addConnectionOptions(log.command('prove'), invocation)
    .description('print an entry with a proof that anyone can check without the cluster')
    .argument('<index>', 'index of the entry', integerParser(1))
    .option('--group <name>', 'the group whose log has the entry (default: main)')
    .option('--out <file>', OUT_HELP)
    .addHelpText('after', formatExamples('quorate log prove 42 --out 42.tlog-proof'))
    .action(async (index: number, options: ProveOptions & OutputFlags) =>
      print(options, (await import('./checkpoint.ts')).logProve(invocation, options, index)),
    );
}

function addCheckProof(log: Command, invocation: Invocation, print: Print): void {
  log
    .command('check-proof')
    .description('check a proof and show its entry; needs no cluster')
    .argument('<file>', 'proof from `quorate log prove`')
    .requiredOption('--keys <file>', KEYS_HELP)
    .addOption(outputOption())
    .addHelpText('after', formatExamples('quorate log check-proof 42.tlog-proof --keys fleet.keys'))
    .action(async (file: string, options: CheckProofOptions & OutputFlags) =>
      print(options, (await import('./check-proof.ts')).logCheckProof(invocation, options, file)),
    );
}

function addKeyCommands(log: Command, invocation: Invocation, print: Print): void {
  log
    .command('new-key')
    .description('make a key for CHECKPOINT_KEY, and print it with its public key')
    .option('--name <name>', 'name that signatures show, such as fleet.example', 'quorate')
    .addOption(outputOption())
    .addHelpText('after', formatExamples('quorate log new-key --name fleet.example'))
    .action(async (options: { readonly name: string } & OutputFlags) =>
      print(options, (await import('./keys.ts')).logNewKey(options)),
    );
  addConnectionOptions(log.command('public-key'), invocation)
    .description('print the public key of each given node, for --keys')
    .addHelpText('after', formatExamples('quorate log public-key > fleet.keys'))
    .action(async (options: ProveOptions & OutputFlags) =>
      print(options, (await import('./keys.ts')).logPublicKeys(invocation, options)),
    );
}
