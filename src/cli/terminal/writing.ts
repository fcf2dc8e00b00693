/** What commands that change something have in common: the idempotency key, and what came of them in a sentence. */
import type { Command } from 'commander';
import type { WriteOptions, Written } from '../../client/client.ts';
import { EXIT } from './exit.ts';
import type { Report } from './report.ts';
import type { Service } from './connection.ts';

export interface Writing {
  readonly key?: string;
}

export function writes(command: Command): Command {
  return command.option(
    '--key <key>',
    'idempotency key; repeat a command with the same key and it is applied only once',
  );
}

export function writeCall({ call }: Service, { key }: Writing): WriteOptions {
  return { ...call, key };
}

/** @param line what is true now */
export function written(data: Written, line: string): Report {
  return { exit: EXIT.fine, data, lines: [line] };
}

/** A text of the first fact of the answer; undefined where the command changed nothing. */
export function factText({ facts }: Written, name: string): string | undefined {
  const value = facts[0]?.[name];
  return typeof value === 'string' ? value : undefined;
}
