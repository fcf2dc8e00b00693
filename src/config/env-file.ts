/**
 * Parses a settings file of `NAME=value` lines, such as `node.conf`, which shells and systemd also read. A name may have
 * either prefix or none. As in a shell, the last assignment wins. Other programs share such a file, so an unknown name
 * is an error only if it has the prefix `QUORATE_`.
 */
import { lineAt } from '../base/json-errors.ts';
import { legacyNamesOf } from './legacy-variables.ts';
import { LEGACY_PREFIX, PREFIX, SETTING_NAMES } from './settings.ts';
import type { SettingError } from './setting.ts';
import { fromEnvironment, type SettingSource } from './sources.ts';
import type { TextFile } from './text-file.ts';

const NAME = String.raw`^[ \t]*(?:export[ \t]+)?([A-Za-z_]\w*)[ \t]*=`;
/** A quoted value may span lines, and so may a line that ends with a backslash. */
const VALUE = String.raw`([ \t]*(?:"[^"=]*"|'[^'=]*')?(?:\\\n|.)*)`;
const STATEMENT = new RegExp(String.raw`${NAME}${VALUE}|^[ \t]*[^\s#;].*`, 'gm');

/** Reports whether the file consists of assignments, as opposed to JSON. */
export function isEnvFile({ path, text }: TextFile): boolean {
  return !/\.json$/i.test(path) && !/^\s*[{[]/.test(text) && /^\s*#|=/.test(text);
}

interface Statement {
  readonly line: number;
  /** Undefined if the line is not an assignment. */
  readonly name: string | undefined;
  readonly value: string;
}

function statementsIn(given: string): readonly Statement[] {
  const text = given.replaceAll(/\r\n?/g, '\n');
  return [...text.matchAll(STATEMENT)].map(({ index, 1: name, 2: value = '' }) => ({
    line: lineAt(text, index),
    name,
    value: value.replaceAll('\\\n', '').trim(),
  }));
}

/** Returns the variables of the file under the names that it gives them. */
export function variablesIn({ text }: TextFile): Readonly<Record<string, string>> {
  return Object.fromEntries(
    statementsIn(text).flatMap(({ name, value }) => (name === undefined ? [] : [[name, value]])),
  );
}

export function fromEnvFile(file: TextFile): SettingSource {
  const variables = variablesIn(file);
  // A name with a prefix takes precedence over the same name without one.
  const names = Object.keys(variables).sort((one, other) => one.length - other.length);
  const written = new Map(names.map((name) => [withPrefix(name), name]));
  const env = Object.fromEntries([...written].map(([full, name]) => [full, variables[name]]));
  const { said, faults } = fromEnvironment(env);
  const inFile = (name: string): string => `${written.get(name) ?? name} in ${file.path}`;
  return {
    said: new Map(
      [...said].map(([name, raw]) => [name, { ...raw, kind: 'file', as: inFile(raw.as) }]),
    ),
    faults: [
      ...syntaxErrorsIn(file),
      ...faults.map((fault) => ({ ...fault, name: inFile(fault.name) })),
    ],
  };
}

/** Returns the variable that a name without a prefix stands for. Returns other names unchanged. */
function withPrefix(name: string): string {
  if (SETTING_NAMES.some((each) => legacyNamesOf(each).includes(name))) return LEGACY_PREFIX + name;
  return SETTING_NAMES.some((each) => each === name) ? PREFIX + name : name;
}

/** The text of the line is not shown, because it may be a secret. */
function syntaxErrorsIn({ path, text }: TextFile): readonly SettingError[] {
  return statementsIn(text)
    .filter(({ name }) => name === undefined)
    .map(({ line }) => ({
      name: `line ${line} of ${path}`,
      problem: 'is neither NAME=value nor a comment; the file is read, not run by a shell',
      example: 'QUORATE_P2P_PORT=8770',
    }));
}
