/**
 * Loads the configuration for the CLI, and implements `quorate config`, which lists every setting with its value,
 * origin and description.
 */
import {
  type Config,
  type ConfigResult,
  loadConfig,
  type SettingOrigin,
  sourcesOf,
} from '../../config/config.ts';
import { isEnvFile, variablesIn } from '../../config/env-file.ts';
import { impliedByHosts, impliedByPeers } from '../../config/implied.ts';
import { findIgnoredVariables, type IgnoredVariables } from '../../config/legacy-variables.ts';
import {
  flagOf,
  PREFIX,
  SETTING_NAMES,
  type Setting,
  type SettingName,
  SETTINGS,
} from '../../config/settings.ts';
import type { SettingError } from '../../config/setting.ts';
import { findRaw, peek, type SettingSource, sourceOf } from '../../config/sources.ts';
import { findUndecodableLine, type TextFile, textOf } from '../../config/text-file.ts';
import { flag as SWITCH, isList, path as PATH } from '../../config/values.ts';
import { CommandError, EXIT } from '../terminal/exit.ts';
import type { Invocation } from '../terminal/screen.ts';
import { formatColumns } from '../terminal/layout.ts';
import { readFile } from 'node:fs/promises';
import type { Report } from '../terminal/report.ts';
import { ownCommand } from '../terminal/this-command.ts';

/** The path of the configuration file, and the flag values by setting name. */
export interface ConfigOptions {
  readonly config?: string;
  readonly flags: Readonly<Partial<Record<SettingName, string>>>;
}

export type LoadedConfig = ConfigResult & {
  /** The variables of the replaced systems that have no effect. */
  readonly ignored: IgnoredVariables | undefined;
};

/**
 * Loads the configuration from the flags, the environment, and the files that they name.
 * @throws CommandError if a file cannot be read.
 */
export async function readConfig(
  { env }: Invocation,
  { config, flags }: ConfigOptions,
): Promise<LoadedConfig> {
  const file =
    config === undefined ? undefined : await fileAt(PATH.safeParse(config).data ?? config);
  const given = sourcesOf({ env, flags, file });
  const implied = [await readHosts(given), ...(await readSecret(given))];
  const loaded = loadConfig({ env, flags, file, implied });
  const isInCluster = loaded.kind === 'ok' && loaded.config.cluster !== undefined;
  return {
    ...loaded,
    ignored: findIgnoredVariables(env, { inFile: variablesOf(file), isInCluster }),
  };
}

function variablesOf(file: TextFile | undefined): Readonly<Record<string, string>> {
  return file !== undefined && isEnvFile(file) ? variablesIn(file) : {};
}

/** Loads the YAML library only if there is a hosts file. */
async function readHosts(given: readonly SettingSource[]): Promise<SettingSource> {
  const paths = peek('HOSTS', given);
  if (paths === undefined) return impliedByPeers(given);
  const { parseHostsFile } = await import('../../config/hosts-file.ts');
  return impliedByHosts((await Promise.all(paths.map(fileAt))).map(parseHostsFile), given);
}

/** A node that runs alone needs no secret, so it starts even if the file is missing. */
async function readSecret(given: readonly SettingSource[]): Promise<readonly SettingSource[]> {
  const isSet = (name: SettingName): boolean => findRaw(name, given)?.text !== undefined;
  const path = peek('CLUSTER_SECRET_FILE', given);
  if (path === undefined || isSet('CLUSTER_SECRET') || !OF_CLUSTER.some(isSet)) return [];
  return [sourceOf(path, { CLUSTER_SECRET: await textIn(path) })];
}

const OF_CLUSTER: readonly SettingName[] = ['PEERS', 'HOSTS', 'JOIN', 'RAFT_PORT'];

async function fileAt(path: string): Promise<TextFile> {
  return { path, text: await textIn(path) };
}

async function textIn(path: string): Promise<string> {
  const bytes = await bytesOf(path);
  const line = findUndecodableLine(bytes);
  if (line === undefined) return textOf(bytes);
  throw new CommandError(
    EXIT.configuration,
    `${path} is not UTF-8 at line ${line}; save it in that encoding`,
  );
}

async function bytesOf(path: string): Promise<Buffer> {
  try {
    return await readFile(path);
  } catch (error) {
    throw new CommandError(
      EXIT.configuration,
      `${path} cannot be read: ${(error as Error).message}; check the path and its permissions`,
    );
  }
}

/** Formats all configuration errors, each with an example of a valid value. */
export function formatConfigErrors(
  faults: readonly SettingError[],
  { env }: Invocation,
): readonly string[] {
  const count =
    faults.length === 1 ? 'one setting is wrong' : `${faults.length} settings are wrong`;
  return [
    `${count}:`,
    ...faults.flatMap(formatConfigError),
    `all settings: ${ownCommand(env)} config`,
  ];
}

function formatConfigError({ name, problem, example }: SettingError): readonly string[] {
  const lines = [`  ${name} ${problem}`];
  return example === '' ? lines : [...lines, `    like: ${example}`];
}

export async function showConfig(invocation: Invocation, options: ConfigOptions): Promise<Report> {
  const loaded = await readConfig(invocation, options);
  if (loaded.kind === 'faults') {
    const { faults } = loaded;
    return {
      exit: EXIT.configuration,
      data: { faults },
      rows: faults,
      lines: formatConfigErrors(faults, invocation),
    };
  }
  for (const line of formatIgnored(loaded.ignored)) invocation.screen.printStderr(line);
  const rows = loaded.origins.map((origin) => rowOf(origin, loaded.config));
  return { exit: EXIT.fine, data: rows, rows, lines: tableOf(invocation, rows) };
}

function formatIgnored(ignored: IgnoredVariables | undefined): readonly string[] {
  if (ignored === undefined) return [];
  return [
    ...Object.entries(ignored.instead).map(([name, advice]) => `${name} has no effect: ${advice}`),
    ...ignored.unknown.map((name) => `${name} is not known`),
  ];
}

interface Row {
  readonly name: string;
  readonly value: string | null;
  readonly origin: SettingOrigin['kind'];
  readonly said_as: string;
  /** False if the node ignores this setting. */
  readonly in_force: boolean;
  readonly comment: string;
}

function rowOf({ name, text, kind, as }: SettingOrigin, { cluster }: Config): Row {
  const { comment, inCluster }: Setting<unknown> = SETTINGS[name];
  const said = { name: `${PREFIX}${name}`, value: text ?? null, origin: kind, said_as: as };
  if (cluster === undefined || inCluster === undefined) return { ...said, in_force: true, comment };
  return { ...said, in_force: false, comment: `not in force in a cluster: ${inCluster} says it` };
}

function tableOf({ screen }: Invocation, rows: readonly Row[]): readonly string[] {
  const head = ['SETTING', 'VALUE', 'FROM', ''].map((title) => screen.paint('dim', title));
  const lines = rows.map(({ name, value, origin, said_as: as, in_force, comment }) => [
    name,
    value ?? '-',
    origin === 'default' ? screen.paint('dim', 'default') : screen.paint('cyan', as),
    screen.paint(in_force ? 'dim' : 'yellow', comment),
  ]);
  return formatColumns([head, ...lines]);
}

/** The command-line flag of each setting. */
export const SETTING_FLAGS = SETTING_NAMES.map((name) => {
  const { comment, example, fallback, schema }: Setting<unknown> = SETTINGS[name];
  const otherwise = fallback === undefined ? '' : ` (default: ${fallback})`;
  const value = schema === SWITCH ? '[yes|no]' : '<value>';
  return {
    name,
    flag: flagOf(name),
    value,
    takesList: isList(schema),
    description: `${comment}, like ${example}${otherwise}`,
  };
});
