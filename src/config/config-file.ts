/**
 * Parses the `--config` file: a JSON object keyed by lower-case setting names, such as `{ "p2p_port": 8770 }`, or lines
 * of `NAME=value` (`env-file.ts`).
 */
import { z } from 'zod';
import { type JsonMember, membersOf, describeSyntaxError } from '../base/json-errors.ts';
import { isSettingName, type SettingName, SETTINGS } from './settings.ts';
import type { SettingError } from './setting.ts';
import { type RawSetting, type SettingSource, unknownSetting } from './sources.ts';
import { fromEnvFile, isEnvFile } from './env-file.ts';
import type { TextFile } from './text-file.ts';
import { isList } from './values.ts';

export type ConfigFile = TextFile;

const FILE = z.record(
  z.string(),
  z.union([z.string(), z.number(), z.boolean(), z.array(z.string())]),
);
type FileSettings = z.output<typeof FILE>;

const FILE_EXAMPLE = '{ "p2p_port": 8770, "data_dir": "/var/lib/quorate" }';

export function fromFile(file: ConfigFile): SettingSource {
  return isEnvFile(file) ? fromEnvFile(file) : fromJsonFile(file);
}

function fromJsonFile({ path, text }: ConfigFile): SettingSource {
  const read = settingsIn(path, text);
  if ('problem' in read) return { said: new Map(), faults: [read] };
  const members = membersOf(text);
  const results = members.map(
    (member) => checkDuplicate(path, member, members) ?? readMember(path, member, read.settings),
  );
  return {
    said: new Map(results.filter((result) => Array.isArray(result))),
    faults: results.filter((result) => 'problem' in result),
  };
}

/** Converts a key such as `p2p-port` or `p2pPort` to the setting name `P2P_PORT`. */
function nameOf(key: string): string {
  return key.replaceAll(/(?<=[a-z])(?=[A-Z])|-/g, '_').toUpperCase();
}

function checkDuplicate(
  path: string,
  member: JsonMember,
  members: readonly JsonMember[],
): SettingError | undefined {
  const first = members.find(({ name }) => nameOf(name) === nameOf(member.name)) ?? member;
  if (first === member) return undefined;
  const problem = `is set twice, at lines ${first.line} and ${member.line}; remove one of them`;
  return { name: `${member.name} in ${path}`, problem, example: '' };
}

function readMember(
  path: string,
  member: JsonMember,
  all: FileSettings,
): [SettingName, RawSetting] | SettingError {
  const name = nameOf(member.name);
  const as = `${member.name} in ${path}`;
  if (!isSettingName(name)) return unknownSetting(as, name, exampleOf);
  const value = all[member.name];
  const example = exampleOf(name);
  const problem = problemOf(name, value);
  if (problem !== undefined) return { name: as, problem, example };
  return [name, { kind: 'file', text: String(value), as, example }];
}

function problemOf(name: SettingName, value: unknown): string | undefined {
  if (Array.isArray(value))
    return isList(SETTINGS[name].schema) ? undefined : 'is a list, but takes one value';
  return isInexact(value) ? 'loses digits as a number; put it in quotes' : undefined;
}

function isInexact(value: unknown): boolean {
  return typeof value === 'number' && Math.abs(value) > Number.MAX_SAFE_INTEGER;
}

function exampleOf(name: SettingName): string {
  return `"${name.toLowerCase()}": "${SETTINGS[name].example}"`;
}

function settingsIn(
  path: string,
  text: string,
): { readonly settings: FileSettings } | SettingError {
  if (text.trim() === '') return { name: path, problem: 'is empty', example: FILE_EXAMPLE };
  try {
    return validateSettings(path, JSON.parse(text));
  } catch {
    const problem = `is not valid JSON at ${describeSyntaxError(text)}`;
    return { name: path, problem, example: FILE_EXAMPLE };
  }
}

function validateSettings(
  path: string,
  value: unknown,
): { readonly settings: FileSettings } | SettingError {
  const { data: settings, error } = FILE.safeParse(value);
  if (error === undefined) return { settings };
  const [issue] = error.issues;
  return notSettings(path, issue === undefined ? [] : issue.path);
}

function notSettings(path: string, [key]: readonly PropertyKey[]): SettingError {
  if (key === undefined)
    return { name: path, problem: 'is not a JSON object of settings', example: FILE_EXAMPLE };
  const problem =
    'must be a text, a number, true, false or a list of texts; leave it out for the default';
  return { name: `${String(key)} in ${path}`, problem, example: FILE_EXAMPLE };
}
