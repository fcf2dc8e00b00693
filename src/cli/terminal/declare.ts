/** Helpers for declaring commands: connection options, output format and examples. */
import { type Command, InvalidArgumentError, Option } from 'commander';
import { parseList } from '../../base/quantities.ts';
import { envValue, unquote } from '../../config/env-value.ts';
import type { Exit } from './exit.ts';
import type { Invocation } from './screen.ts';
import { type Format, FORMATS, type Report, printReport } from './report.ts';

/** A callback that receives a command's exit code. */
export type ExitCallback = (exit: Promise<Exit>) => Promise<void>;

const URL_DEFAULT = 'http://127.0.0.1:8770';

/** The nodes to connect to, and the access token. */
export interface ConnectionFlags {
  /** Node addresses. If one is unreachable, the next is tried. */
  readonly url: readonly string[];
  readonly token?: string;
}

/** Adds `--url`, `--token` and `--output` to a command. */
export function addConnectionOptions(command: Command, invocation: Invocation): Command {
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

/** Returns the addresses in `QUORATE_URL`, or undefined if it is unset or empty. */
export function addressesIn({
  QUORATE_URL = '',
}: NodeJS.ProcessEnv): readonly string[] | undefined {
  const named = parseList(envValue(QUORATE_URL));
  return named.length === 0 ? undefined : named;
}

export function readAddresses(text: string): readonly string[] {
  const named = parseList(unquote(text));
  if (named.length > 0) return named;
  throw new InvalidArgumentError(`write an address like ${URL_DEFAULT}.`);
}

export function tokenOption({ env }: Invocation): Option {
  const token = envValue(env['QUORATE_TOKEN']);
  const option = new Option(
    '--token <token>',
    'access token; prefer QUORATE_TOKEN, which other users of this machine cannot see',
  ).argParser(unquote);
  return token === '' ? option : option.default(token, 'QUORATE_TOKEN');
}

export interface OutputFlags {
  readonly output: Format;
}

export function outputOption(): Option {
  return new Option('-o, --output <form>', 'output format').choices(FORMATS).default('table');
}

/** @param report an exit code instead, if the command has printed its result itself */
export async function awaitAndPrint(
  { screen }: Invocation,
  { output }: OutputFlags,
  report: Promise<Report | Exit>,
): Promise<Exit> {
  const result = await report;
  return typeof result === 'number' ? result : printReport(screen, result, output);
}

/** Formats the examples section at the end of a help text. */
export function formatExamples(...lines: readonly string[]): string {
  return ['', 'Examples:', ...lines.map((line) => `  ${line}`)].join('\n');
}
