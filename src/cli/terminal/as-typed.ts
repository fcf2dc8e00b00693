/**
 * Rules for the values of all options and arguments, so that no command can forget one. The placeholder in a declaration,
 * such as `<file>` or `<names>`, says which rules apply.
 */
import { type Command, InvalidArgumentError, type Option } from 'commander';
import { path } from '../../config/values.ts';
import { like } from './arguments.ts';

/** Settings are checked together, and tokens must not be printed. */
const CHECKED_LATER = /<value>|<token>|^--config <file>/;
/** Text for people is often cut out of the output of a program. */
const FREE_TEXT = /<text>/;
/** An empty list removes all learners. */
const MAY_BE_EMPTY = /^--learners /;
const PATH = /<(?:file|directory)>/;
/** A later `--url` overrides the one of an alias or a script. */
const LIST = /^(?!--url ).*<(?:names|types|work-ids|addresses|list)>/;

/** Applies the rules to this command and all below it. */
export function takeAsTyped({ options, registeredArguments, commands }: Command): void {
  for (const option of options.filter(isChecked)) option.argParser(parserOf(option));
  // The words of a worker's command belong to that command.
  for (const argument of registeredArguments.filter(({ variadic }) => !variadic)) {
    const read = readerOf(`<${argument.name()}>`, argument);
    argument.argParser((text) => read(text));
  }
  for (const command of commands) takeAsTyped(command);
}

function isChecked({ required, flags }: Option): boolean {
  return required && !CHECKED_LATER.test(flags) && !FREE_TEXT.test(flags);
}

/** `--after a --after b` is `--after a,b`. */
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
  if (PATH.test(form)) return like(path);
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
  // Node decodes arguments as UTF-8, and puts this character in place of other bytes.
  if (text.includes('\uFFFD'))
    throw new InvalidArgumentError('It is not UTF-8; convert it, for example with iconv.');
}
