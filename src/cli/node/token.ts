/** `quorate token new` generates an access token, and prints the entry to add to a node's token file. */
import { randomBytes } from 'node:crypto';
import { type Command, InvalidArgumentError, Option } from 'commander';
import type { z } from 'zod';
import { ROLES } from '../../api/access/roles.ts';
import { ACTOR, digestOf, NODE_NAME } from '../../api/access/tokens.ts';
import type { Role } from '../../projections/state-machine/projection.ts';
import { CommandError, EXIT } from '../terminal/exit.ts';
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
  readonly actor?: string;
  readonly role?: Role;
  readonly node?: string;
}

export function addTokenCommands(
  program: Command,
  invocation: Invocation,
  ends: ExitCallback,
): void {
  program
    .command('token')
    .command('new')
    .description('make a token, and print the entry to add to the file that AUTH_TOKENS_FILE names')
    .addOption(
      new Option('--actor <name>', 'name of the client; log entries record it').argParser(
        nameReader('An actor', ACTOR),
      ),
    )
    .addOption(
      new Option('--role <role>', 'role of the client; each one includes those before it').choices(
        ROLES,
      ),
    )
    .addOption(
      new Option(
        '--node <name>',
        'instead of a role: claim, finish and report only as this machine, and read only its items',
      ).argParser(nameReader('The name of a machine', NODE_NAME)),
    )
    .addOption(outputOption())
    .addHelpText(
      'after',
      formatExamples(
        'quorate token new --node gpu-7',
        'quorate token new --actor feeder --role worker',
        'quorate token new --actor ana --role admin -o json',
      ),
    )
    .action((wanted: TokenOptions) =>
      ends(awaitAndPrint(invocation, wanted, generateToken(wanted))),
    );
}

function nameReader(subject: string, schema: z.ZodType<string>): (text: string) => string {
  return (text) => {
    const read = schema.safeParse(text);
    if (read.success) return read.data;
    throw new InvalidArgumentError(`${subject} ${read.error.issues[0]?.message}.`);
  };
}

function roleEntry({ actor, role }: TokenOptions): object {
  if (actor !== undefined && role !== undefined) return { actor, role };
  throw new CommandError(
    EXIT.usage,
    `the option ${actor === undefined ? '--actor' : '--role'} is missing; give --actor and --role for a client, or --node for one machine`,
  );
}

/** The entry has no role, so it grants nothing if `node` is removed to make an earlier release accept the file. */
function machineEntry({ actor, role = 'worker', node }: TokenOptions): object {
  if (role === 'worker') return { actor, node };
  throw new CommandError(
    EXIT.usage,
    `the token of a machine cannot have the role ${role}; leave out --role or --node`,
  );
}

async function generateToken(options: TokenOptions): Promise<Report> {
  const { actor, node } = options;
  const rights = node === undefined ? roleEntry(options) : machineEntry(options);
  const token = `${PREFIX}${randomBytes(TOKEN_BYTES).toString('base64url')}`;
  const entry = { ...rights, token_sha256: digestOf(token).toString('hex') };
  const lines = [
    'Add this entry to the list in the file that AUTH_TOKENS_FILE names, on each node:',
    `  ${JSON.stringify(entry)}`,
    '',
    `Give this token to ${node ?? actor}. It cannot be shown again:`,
    `  ${token}`,
  ];
  return { exit: EXIT.fine, data: { token, entry }, lines };
}
