/**
 * The sources of settings. Each source yields the text of its settings, the names under which the user wrote them, and
 * errors for unknown names. In order of precedence:
 *
 * ```
 *   flags > environment: QUORATE_ > environment: RINGRIFT_ > file > hosts files > default in the settings table
 * ```
 */
import { existsSync } from 'node:fs';
import { findNearest } from '../base/nearest.ts';
import {
  isSettingName,
  PREFIX,
  SETTING_NAMES,
  type Setting,
  type SettingName,
  SETTINGS,
  type SettingValues,
  LEGACY_PREFIX,
  flagOf,
} from './settings.ts';
import type { SettingError } from './setting.ts';
import { unquote, withoutComment } from './env-value.ts';

/** The unparsed value of a setting from one source. */
export interface RawSetting {
  readonly kind: 'flag' | 'environment' | 'file' | 'default';
  /** Undefined only for the default of a setting that has no default value. */
  readonly text: string | undefined;
  /** The name as written, such as `--p2p-port`, `RINGRIFT_P2P_PORT` or `p2p_port in quorate.json`. */
  readonly as: string;
  /** An example of a valid value, in the syntax of this source. */
  readonly example: string;
}

export interface SettingSource {
  readonly said: ReadonlyMap<SettingName, RawSetting>;
  readonly faults: readonly SettingError[];
}

/** Returns the text of a setting from the first source that has it. */
export function findRaw(
  name: SettingName,
  sources: readonly SettingSource[],
): RawSetting | undefined {
  return sources.flatMap((source) => source.said.get(name) ?? [])[0];
}

/** Returns the value of one setting before all are checked. Returns undefined if it is unset or invalid. */
export function peek<Name extends SettingName>(
  name: Name,
  sources: readonly SettingSource[],
): SettingValues[Name] | undefined {
  // The cast is safe because the value is parsed by the schema of its setting.
  return SETTINGS[name].schema.safeParse(findRaw(name, sources)?.text).data as SettingValues[Name];
}

/** Returns a source for settings that follow from a file or from another setting, which `origin` names. */
export function sourceOf(
  origin: string,
  texts: Readonly<Partial<Record<SettingName, string | undefined>>>,
): SettingSource {
  const said = SETTING_NAMES.filter((name) => texts[name] !== undefined).map(
    (name) => [name, { kind: 'file', text: texts[name], as: origin, example: '' }] as const,
  );
  return { said: new Map(said), faults: [] };
}

/** Returns the defaults of all settings. */
export function fromDefaults(): SettingSource {
  const said = new Map<SettingName, RawSetting>();
  for (const name of SETTING_NAMES) {
    const { fallback: text, example } = SETTINGS[name];
    said.set(name, { kind: 'default', text, as: name, example: `${PREFIX}${name}=${example}` });
  }
  return { said, faults: [] };
}

/**
 * `QUORATE_` variables that are not node settings: those of the CLI and its workers, and those that Kubernetes injects
 * for a Service named `quorate`. `QUORATE_PORT=8770` does not match, because it is probably a misnamed setting.
 */
const NON_SETTINGS = [
  /^(?:URL|TOKEN|RESULT_FILE|PROGRESS_FILE|DEPENDENCIES_FILE|GPU_LOCK_DIR)=/,
  /^WORK_(?:ID|TYPE|QUEUE|ATTEMPT|TOKEN|MARK)=/,
  /^LOCK_(?:NAME|OWNER|TOKEN)=/,
  /^SERVICE_(?:HOST|PORT(?:_\w+)?)=/,
  /^PORT(?:_\d+_(?:TCP|UDP|SCTP))?=(?:tcp|udp|sctp):/,
  /^PORT_\d+_(?:TCP|UDP|SCTP)_(?:PROTO|PORT|ADDR)=/,
];

export function fromFlags(flags: Readonly<Partial<Record<SettingName, string>>>): SettingSource {
  const said = new Map<SettingName, RawSetting>();
  for (const name of SETTING_NAMES) {
    const text = flags[name];
    const as = flagOf(name);
    if (text !== undefined)
      said.set(name, { kind: 'flag', text, as, example: `${as} ${SETTINGS[name].example}` });
  }
  return { said, faults: [] };
}

export function fromEnvironment(given: NodeJS.ProcessEnv): SettingSource {
  // Trim the names, because a byte order mark in an env file or a space before `=` becomes part of the name.
  const entries = Object.entries(given).map(([variable, text]) => [variable.trim(), text] as const);
  const env = Object.fromEntries(entries);
  const said = new Map<SettingName, RawSetting>();
  for (const name of SETTING_NAMES) {
    const first = spellings(name)
      .map((variable) => readVariable(env, variable, name))
      .find(hasValue);
    if (first !== undefined) said.set(name, first);
  }
  const variables = Object.keys(env).filter(
    (variable) => isUnknown(variable, String(env[variable])) || isMiscased(variable, env),
  );
  return { said, faults: variables.sort().map(unknownVariable) };
}

/** Reports whether a variable has a value. Unit files and compose files pass unset variables as empty strings. */
function hasValue({ text = '' }: RawSetting): boolean {
  return unquote(text) !== '';
}

function readVariable(env: NodeJS.ProcessEnv, as: string, name: SettingName): RawSetting {
  const { example, isSecret = false }: Setting<unknown> = SETTINGS[name];
  const text = isSecret ? env[as] : valueIn(env[as]);
  return { kind: 'environment', text, as, example: `${as}=${example}` };
}

/**
 * Strips a trailing comment, unless the whole text is an existing path. Older builds treated the comment as part of the
 * path and may have stored data there.
 */
function valueIn(text = ''): string {
  const value = withoutComment(text);
  return value === text || existsSync(text.trim()) ? text : value;
}

function spellings(name: SettingName): readonly string[] {
  const { source = [] }: Setting<unknown> = SETTINGS[name];
  return [`${PREFIX}${name}`, ...source.map((known) => `${LEGACY_PREFIX}${known}`)];
}

function isUnknown(variable: string, text: string): boolean {
  if (!variable.startsWith(PREFIX)) return false;
  const name = variable.slice(PREFIX.length);
  return !isSettingName(name) && !NON_SETTINGS.some((form) => form.test(`${name}=${text}`));
}

/** Reports whether a variable such as `quorate_data_dir` is a setting in the wrong case, which would be ignored. */
function isMiscased(variable: string, env: NodeJS.ProcessEnv): boolean {
  const meant = variable.toUpperCase();
  return !(meant in env) && meant.startsWith(PREFIX) && isSettingName(meant.slice(PREFIX.length));
}

function unknownVariable(variable: string): SettingError {
  const written = variable.slice(PREFIX.length).toUpperCase();
  return unknownSetting(variable, written, (name) => `${PREFIX}${name}=${SETTINGS[name].example}`);
}

/**
 * Returns the error for an unknown setting, with the closest known name as a suggestion.
 *
 * @param written the name in upper case with underscores and without prefix
 */
export function unknownSetting(
  name: string,
  written: string,
  example: (name: SettingName) => string,
): SettingError {
  const meant = findNearest(written, SETTING_NAMES);
  if (meant === undefined || !isSettingName(meant))
    return { name, problem: 'is no setting; `quorate config` lists them all', example: '' };
  return { name, problem: 'is no setting; did you mean this?', example: example(meant) };
}
