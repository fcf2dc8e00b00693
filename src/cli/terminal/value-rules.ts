/**
 * Applies common validation to the values of all options and arguments, so that no command can omit it. The placeholder
 * in a declaration, such as `<file>` or `<names>`, selects the rules.
 */
import { type Command, InvalidArgumentError, type Option } from 'commander';
import { parseFileName } from './arguments.ts';

/**
 * Options exempt from these rules. Settings are validated together later, and tokens must not appear in error messages.
 */
const CHECKED_LATER = /<value>|<token>|^--config <file>/;
/** Free text is not validated, because it is often an excerpt of another program's output. */
const FREE_TEXT = /<text>/;
/** Options that may be empty. An empty `--learners` removes all learners. */
const MAY_BE_EMPTY = /^--learners /;
const PATH = /<(?:file|directory)>/;
/**
 * List options, whose repeated values accumulate. `--url` is excluded, so that a later `--url` overrides one from an
 * alias or a script.
 */
const LIST = /^(?!--url ).*<(?:names|types|work-ids|addresses|list)>/;

/** Applies the rules to a command and all its subcommands. */
export function applyValueRules({ options, registeredArguments, commands }: Command): void {
  for (const option of options.filter(isChecked)) option.argParser(parserOf(option));
  // Skip variadic arguments, which are passed unchanged to the worker's command.
  for (const argument of registeredArguments.filter(({ variadic }) => !variadic)) {
    const read = readerOf(`<${argument.name()}>`, argument);
    argument.argParser((text) => read(text));
  }
  for (const command of commands) applyValueRules(command);
}

function isChecked({ required, flags }: Option): boolean {
  return required && !CHECKED_LATER.test(flags) && !FREE_TEXT.test(flags);
}

/**
 * Returns the parser for an option. Repeated list options accumulate, so `--after a --after b` equals `--after a,b`.
 */
function parserOf(option: Option): (text: string) => unknown {
  const read = readerOf(option.flags, option);
  if (!LIST.test(option.flags)) return read;
  const given: string[] = [];
  return (text) => {
    read(text);
    given.push(text);
    return read(given.join(','));
  };
}

interface Declared {
  readonly argChoices?: string[];
  readonly parseArg?: (text: string, previous: never) => unknown;
}

function readerOf(form: string, { argChoices, parseArg }: Declared): (text: string) => unknown {
  if (PATH.test(form)) return parseFileName;
  const parse = parseArg ?? String;
  return (text) => {
    if (!MAY_BE_EMPTY.test(form)) checkText(text);
    // Choices are declared in lower case.
    return parse(argChoices === undefined ? text : text.toLowerCase(), undefined as never);
  };
}

function checkText(text: string): void {
  if (text.trim() === '')
    throw new InvalidArgumentError('It is empty; give a value. Is a shell variable not set?');
  // Node.js decodes arguments as UTF-8, and replaces invalid bytes with U+FFFD.
  if (text.includes('\uFFFD'))
    throw new InvalidArgumentError('It is not UTF-8; convert it, for example with iconv.');
}
