/**
 * Where settings are said: flags, the environment, a file. Each source gives what it says as text, with
 * the name under which a person wrote it, and what it says that means nothing.
 *
 * ```
 *   flags > environment: QUORATE_ > environment: RINGRIFT_ > file > fallback of the table
 * ```
 */
import { existsSync } from 'node:fs';
import { nearest } from '../base/nearest.ts';
import {
  isSettingName,
  PREFIX,
  SETTING_NAMES,
  type Setting,
  type SettingName,
  SETTINGS,
  SOURCE_PREFIX,
  flagOf,
} from './settings.ts';
import { unquoted, withoutComment } from './env-value.ts';

export interface Fault {
  /** The name as the person wrote it. */
  readonly name: string;
  /** What is wrong; reads on after the name. */
  readonly problem: string;
  /** A line that would have been right; empty where none can be guessed. */
  readonly example: string;
}

/** Something said about a setting. */
export interface Said {
  readonly kind: 'flag' | 'environment' | 'file' | 'default';
  /** Undefined only where the table leaves a setting open and nobody says anything. */
  readonly text: string | undefined;
  /** `--p2p-port`, `RINGRIFT_P2P_PORT`, `p2p_port in quorate.json`. */
  readonly as: string;
  /** The same, said rightly. */
  readonly example: string;
}

export interface Source {
  readonly said: ReadonlyMap<SettingName, Said>;
  readonly faults: readonly Fault[];
}

/** What the table says about every setting. */
export function fromTable(): Source {
  const said = new Map<SettingName, Said>();
  for (const name of SETTING_NAMES) {
    const { fallback: text, example } = SETTINGS[name];
    said.set(name, { kind: 'default', text, as: name, example: `${PREFIX}${name}=${example}` });
  }
  return { said, faults: [] };
}

/**
 * Variables that are no settings of a node: of the `quorate` command and its workers, and what Kubernetes tells every container of a Service
 * that is called `quorate`. `QUORATE_PORT=8770` is not among them: somebody meant a setting.
 */
const OF_OTHERS = [
  /^(?:URL|TOKEN)=/,
  /^WORK_(?:ID|TYPE|QUEUE|ATTEMPT|TOKEN)=/,
  /^SERVICE_(?:HOST|PORT(?:_\w+)?)=/,
  /^PORT(?:_\d+_(?:TCP|UDP|SCTP))?=(?:tcp|udp|sctp):/,
  /^PORT_\d+_(?:TCP|UDP|SCTP)_(?:PROTO|PORT|ADDR)=/,
];

export function fromFlags(flags: Readonly<Partial<Record<SettingName, string>>>): Source {
  const said = new Map<SettingName, Said>();
  for (const name of SETTING_NAMES) {
    const text = flags[name];
    const as = flagOf(name);
    if (text !== undefined)
      said.set(name, { kind: 'flag', text, as, example: `${as} ${SETTINGS[name].example}` });
  }
  return { said, faults: [] };
}

export function fromEnvironment(given: NodeJS.ProcessEnv): Source {
  // The byte order mark of an env file, or a space before `=`, ends up in the name.
  const entries = Object.entries(given).map(([variable, text]) => [variable.trim(), text] as const);
  const env = Object.fromEntries(entries);
  const said = new Map<SettingName, Said>();
  for (const name of SETTING_NAMES) {
    const first = spellings(name)
      .map((variable) => saidBy(env, variable, name))
      .find(isSaid);
    if (first !== undefined) said.set(name, first);
  }
  const variables = Object.keys(env).filter(
    (variable) => isUnknown(variable, String(env[variable])) || isMiscased(variable, env),
  );
  return { said, faults: variables.sort().map(unknownVariable) };
}

/** An empty variable says nothing: unit files and compose files pass them on unset. */
function isSaid({ text = '' }: Said): boolean {
  return unquoted(text) !== '';
}

function saidBy(env: NodeJS.ProcessEnv, as: string, name: SettingName): Said {
  const { example, isSecret = false }: Setting<unknown> = SETTINGS[name];
  const text = isSecret ? env[as] : valueIn(env[as]);
  return { kind: 'environment', text, as, example: `${as}=${example}` };
}

/** The release took a comment for a part of a path: what it stored there is found again. */
function valueIn(text = ''): string {
  const value = withoutComment(text);
  return value === text || existsSync(text.trim()) ? text : value;
}

function spellings(name: SettingName): readonly string[] {
  const { source = [] }: Setting<unknown> = SETTINGS[name];
  return [`${PREFIX}${name}`, ...source.map((known) => `${SOURCE_PREFIX}${known}`)];
}

function isUnknown(variable: string, text: string): boolean {
  if (!variable.startsWith(PREFIX)) return false;
  const name = variable.slice(PREFIX.length);
  return !isSettingName(name) && !OF_OTHERS.some((form) => form.test(`${name}=${text}`));
}

/** `quorate_data_dir` would be ignored, though it can only mean the setting. */
function isMiscased(variable: string, env: NodeJS.ProcessEnv): boolean {
  const meant = variable.toUpperCase();
  return !(meant in env) && meant.startsWith(PREFIX) && isSettingName(meant.slice(PREFIX.length));
}

function unknownVariable(variable: string): Fault {
  const written = variable.slice(PREFIX.length).toUpperCase();
  return unknownSetting(variable, written, (name) => `${PREFIX}${name}=${SETTINGS[name].example}`);
}

/** @param written the name in the form of the table */
export function unknownSetting(
  name: string,
  written: string,
  example: (name: SettingName) => string,
): Fault {
  const meant = nearest(written, SETTING_NAMES);
  if (meant === undefined || !isSettingName(meant))
    return { name, problem: 'is no setting; `quorate config` lists them all', example: '' };
  return { name, problem: 'is no setting; did you mean this?', example: example(meant) };
}
