/** Declares `quorate lock`. */
import type { Command } from 'commander';
import { integerParser, parseDelay, parseSeconds } from '../terminal/arguments.ts';
import { type ExitCallback, formatExamples, tokenOption, urlOption } from '../terminal/declare.ts';
import { CommandError, EXIT } from '../terminal/exit.ts';
import type { Invocation } from '../terminal/screen.ts';
import type { LockFlags } from './run-locked.ts';

const TTL_SECONDS = 30;
/** EX_TEMPFAIL of sysexits.h. */
const EXIT_BUSY = 75;

const HELP = `
The command gets the lock in QUORATE_LOCK_NAME, QUORATE_LOCK_OWNER and QUORATE_LOCK_TOKEN (the fencing token). It shares
stdin, stdout, stderr and the terminal, and signals are passed on. If the lock cannot be renewed in time, all processes of
the command get SIGTERM and then SIGKILL, before the lease ends.

The exit code is that of the command, 75 if the lock was not acquired in time, or 69 if it was lost.
\`quorate locks\` lists, shows, acquires and releases locks.`;

export function addLockCommand(program: Command, invocation: Invocation, ends: ExitCallback): void {
  const lock = program
    .command('lock')
    .argument('<name>', 'name of the lock')
    .argument('[command...]', 'command to run, after --')
    .usage('[options] <name> -- <command...>');
  addLockOptions(lock)
    .addOption(urlOption(invocation))
    .addOption(tokenOption(invocation))
    .addHelpText('after', HELP)
    .addHelpText(
      'after',
      formatExamples(
        'quorate lock deploy -- ./deploy.sh production',
        'quorate lock nightly --no-wait --busy-exit-code 0 --quiet -- ./backup.sh',
      ),
    );
  lock.action(async (name: string, words: readonly string[]) => {
    checkWords(program, name, words);
    const { runLocked } = await import('./run-locked.ts');
    return ends(runLocked(invocation, { ...lock.opts<LockFlags>(), name, words }));
  });
}

function addLockOptions(lock: Command): Command {
  return lock
    .option('--wait <duration>', 'longest time to wait in line (default: no limit)', parseDelay)
    .option('-n, --no-wait', 'do not wait if the lock is not free')
    .option(
      '--busy-exit-code <code>',
      'exit code if the lock was not acquired',
      integerParser(0, 255),
      EXIT_BUSY,
    )
    .option(
      '--ttl <duration>',
      'lease: time until the lock is free if this machine dies',
      parseSeconds,
      TTL_SECONDS,
    )
    .option(
      '--grace <duration>',
      'time between SIGTERM and SIGKILL (default: a fifth of --ttl, at most 10s)',
      parseDelay,
    )
    .option(
      '--lock-delay <duration>',
      'time before it is free again if its lease ends unreleased',
      parseSeconds,
    )
    .option(
      '--owner <name>',
      'start of the owner, to which a unique part is added (default: the host name)',
    )
    .option('--keep-background', 'leave processes running that outlive the command')
    .option('-q, --quiet', 'do not report waiting or a busy lock');
}

const SUBCOMMANDS_OF_LOCKS = ['list', 'show', 'acquire', 'release'];

/** `quorate lock release deploy` must not take the lock `release` and run `deploy`. */
function checkWords(program: Command, name: string, words: readonly string[]): void {
  const typed = Reflect.get(program, 'rawArgs') as readonly string[];
  if (SUBCOMMANDS_OF_LOCKS.includes(name) && !typed.includes('--'))
    throw new CommandError(
      EXIT.usage,
      `write \`quorate locks ${name}\`, or \`quorate lock ${name} -- COMMAND\` for a lock of that name`,
    );
  if (!words[0])
    throw new CommandError(
      EXIT.usage,
      'the command is missing; write `quorate lock NAME -- COMMAND`',
    );
}
