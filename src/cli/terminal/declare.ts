/** What the commands have in common when they are declared: the form of their output, their examples. */
import { type Command, InvalidArgumentError, Option } from 'commander';
import { parseList } from '../../base/quantities.ts';
import { envValue, unquoted } from '../../config/env-value.ts';
import type { Exit } from './exit.ts';
import type { Invocation } from './screen.ts';
import { type Format, FORMATS, type Report, show } from './report.ts';

/** Takes how a command ends. */
export type Ends = (exit: Promise<Exit>) => Promise<void>;

const URL_DEFAULT = 'http://127.0.0.1:8770';

/** Which running nodes are asked, and as whom. */
export interface Asking {
  /** The next one is asked where one cannot be reached. */
  readonly url: readonly string[];
  readonly token?: string;
}

/** Adds the options of `Asking`, and how the result is printed. */
export function asksNode(command: Command, invocation: Invocation): Command {
  return command
    .addOption(urlOption(invocation))
    .addOption(tokenOption(invocation))
    .addOption(outputOption());
}

export function urlOption({ env }: Invocation): Option {
  return new Option(
    '--url <addresses>',
    'address of a node, or several with commas between them; if one does not answer, the next is used; also QUORATE_URL',
  )
    .argParser(readAddresses)
    .default(addressesIn(env) ?? [URL_DEFAULT], URL_DEFAULT);
}

/** `QUORATE_URL`, unless it is empty. */
export function addressesIn({
  QUORATE_URL = '',
}: NodeJS.ProcessEnv): readonly string[] | undefined {
  const named = parseList(envValue(QUORATE_URL));
  return named.length === 0 ? undefined : named;
}

export function readAddresses(text: string): readonly string[] {
  const named = parseList(unquoted(text));
  if (named.length > 0) return named;
  throw new InvalidArgumentError(`write an address like ${URL_DEFAULT}.`);
}

export function tokenOption({ env }: Invocation): Option {
  const token = envValue(env['QUORATE_TOKEN']);
  const option = new Option(
    '--token <token>',
    'access token; prefer QUORATE_TOKEN, which other users of this machine cannot see',
  ).argParser(unquoted);
  return token === '' ? option : option.default(token, 'QUORATE_TOKEN');
}

export interface Reporting {
  readonly output: Format;
}

export function outputOption(): Option {
  return new Option('-o, --output <form>', 'output format').choices(FORMATS).default('table');
}

export async function shown(
  { screen }: Invocation,
  { output }: Reporting,
  report: Promise<Report>,
): Promise<Exit> {
  return show(screen, await report, output);
}

/** The end of a help text. */
export function examples(...lines: readonly string[]): string {
  return ['', 'Examples:', ...lines.map((line) => `  ${line}`)].join('\n');
}
