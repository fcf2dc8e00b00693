/** Helpers for commands that write: the idempotency key option and the one-line result. */
import type { Command } from 'commander';
import type { WriteOptions, Written } from '../../client/client.ts';
import { EXIT } from './exit.ts';
import type { Report } from './report.ts';
import type { Service } from './connection.ts';

export interface WriteFlags {
  readonly key?: string;
}

export function addWriteOptions(command: Command): Command {
  return command.option(
    '--key <key>',
    'idempotency key; repeat a command with the same key and it is applied only once',
  );
}

export function writeCall({ call }: Service, { key }: WriteFlags): WriteOptions {
  return { ...call, key };
}

/** Builds the report of a successful write. `line` describes the resulting state. */
export function writeReport(data: Written, line: string): Report {
  return { exit: EXIT.fine, data, lines: [line] };
}

/** Returns a string field of the response's first fact, or undefined if the command changed nothing. */
export function factText({ facts }: Written, name: string): string | undefined {
  const value = facts[0]?.[name];
  return typeof value === 'string' ? value : undefined;
}
