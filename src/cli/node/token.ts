/** `quorate token new` generates an access token, and prints the entry to add to a node's token file. */
import { randomBytes } from 'node:crypto';
import { type Command, InvalidArgumentError, Option } from 'commander';
import { ROLES } from '../../api/access/roles.ts';
import { ACTOR, digestOf } from '../../api/access/tokens.ts';
import type { Role } from '../../projections/machine/projection.ts';
import { EXIT } from '../terminal/exit.ts';
import {
  type ExitCallback,
  formatExamples,
  outputOption,
  type OutputFlags,
  awaitAndPrint,
} from '../terminal/declare.ts';
import type { Invocation } from '../terminal/screen.ts';
import type { Report } from '../terminal/report.ts';

/** Makes tokens recognizable to users and to secret scanners. */
const PREFIX = 'quorate_';
const TOKEN_BYTES = 32;

interface TokenOptions extends OutputFlags {
  readonly actor: string;
  readonly role: Role;
}

export function addTokenCommands(
  program: Command,
  invocation: Invocation,
  ends: ExitCallback,
): void {
  program
    .command('token')
    .description('access tokens for clients of a node')
    .command('new')
    .description('make a token, and print the entry to add to the file that AUTH_TOKENS_FILE names')
    .addOption(
      new Option('--actor <name>', 'name of the client; log entries record it')
        .argParser(readActor)
        .makeOptionMandatory(),
    )
    .addOption(
      new Option('--role <role>', 'role of the client; each one includes those before it')
        .choices(ROLES)
        .makeOptionMandatory(),
    )
    .addOption(outputOption())
    .addHelpText(
      'after',
      formatExamples(
        'quorate token new --actor gpu-7 --role worker',
        'quorate token new --actor ana --role admin -o json',
      ),
    )
    .action((wanted: TokenOptions) =>
      ends(awaitAndPrint(invocation, wanted, generateToken(wanted))),
    );
}

function readActor(text: string): string {
  const read = ACTOR.safeParse(text);
  if (read.success) return read.data;
  throw new InvalidArgumentError(`An actor ${read.error.issues[0]?.message}.`);
}

function generateToken({ actor, role }: TokenOptions): Promise<Report> {
  const token = `${PREFIX}${randomBytes(TOKEN_BYTES).toString('base64url')}`;
  const entry = { actor, role, token_sha256: digestOf(token).toString('hex') };
  const lines = [
    'Add this entry to the list in the file that AUTH_TOKENS_FILE names, on each node:',
    `  ${JSON.stringify(entry)}`,
    '',
    `Give this token to ${actor}. It cannot be shown again:`,
    `  ${token}`,
  ];
  return Promise.resolve({ exit: EXIT.fine, data: { token, entry }, lines });
}
