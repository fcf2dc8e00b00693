/**
 * `quorate completion bash|zsh|fish` prints a script that completes commands, options and their choices. The script is
 * generated from the command declarations, so it covers every command.
 */
import { Argument, type Command, type Option } from 'commander';
import { type ExitCallback, formatExamples } from './terminal/declare.ts';
import { EXIT } from './terminal/exit.ts';
import type { Invocation } from './terminal/screen.ts';

interface Choice {
  readonly word: string;
  readonly description: string;
}

interface Flag extends Choice {
  /** The short and long forms, such as `-o` and `--output`. */
  readonly spellings: readonly string[];
  readonly takesValue: boolean;
  readonly choices: readonly string[];
}

/** A command with its possible completions. */
interface CommandSpec {
  /** The command path of at most two words, such as `work add`. */
  readonly path: readonly string[];
  /** Subcommands and argument choices. */
  readonly words: readonly Choice[];
  readonly flags: readonly Flag[];
  /** Whether an argument is a file, or a command to run. */
  readonly takesFile: boolean;
}

const SHELLS = { bash: bashScript, zsh: zshScript, fish: fishScript } as const;

export function addCompletion(program: Command, { screen }: Invocation, ends: ExitCallback): void {
  program
    .command('completion')
    .description('print a script that completes commands and options in your shell')
    .addArgument(new Argument('<shell>').choices(Object.keys(SHELLS)))
    .addHelpText(
      'after',
      formatExamples(
        'source <(quorate completion bash)      # in ~/.bashrc',
        'source <(quorate completion zsh)       # in ~/.zshrc',
        'quorate completion fish | source       # in ~/.config/fish/config.fish',
      ),
    )
    .action((shell: keyof typeof SHELLS) => {
      screen.print(SHELLS[shell](collectCommands(program, [])));
      return ends(Promise.resolve(EXIT.fine));
    });
}

function collectCommands(command: Command, path: readonly string[]): readonly CommandSpec[] {
  const { commands, options, registeredArguments } = command;
  const words = [
    ...commands.map((inner) => ({ word: inner.name(), description: inner.description() })),
    ...registeredArguments.flatMap(({ argChoices = [], description }) =>
      argChoices.map((word) => ({ word, description })),
    ),
  ];
  const inner = commands.flatMap((each) => collectCommands(each, [...path, each.name()]));
  const takesFile = registeredArguments.some((each) => /^(?:file|command)$/.test(each.name()));
  return [{ path, words, flags: options.map(flagOf), takesFile }, ...inner];
}

function flagOf({ long, short, required, optional, argChoices, description }: Option): Flag {
  return {
    word: String(long ?? short),
    spellings: [short, long].filter((spelling) => spelling !== undefined),
    description,
    takesValue: required || optional,
    choices: argChoices ?? [],
  };
}

/**
 * Generates a function for bash and zsh that prints the completions, given the first two words, the previous word and
 * the current one. If nothing that the function prints matches, the shell completes file names.
 */
function wordsFunction(places: readonly CommandSpec[]): string {
  return `_quorate_words() {
  case "$1 $2 $3" in
${places.flatMap(valueLines).join('\n')}
  *)
    case "$1 $2" in
${places.map(wordLine).join('\n')}
    esac ;;
  esac
}`;
}

function bashScript(places: readonly CommandSpec[]): string {
  return `# Completion of quorate for bash: source <(quorate completion bash)
${wordsFunction(places)}
_quorate() {
  local one='' two=''
  if [ "$COMP_CWORD" -gt 1 ]; then one="\${COMP_WORDS[1]}"; fi
  if [ "$COMP_CWORD" -gt 2 ]; then two="\${COMP_WORDS[2]}"; fi
  local words="$(_quorate_words "$one" "$two" "\${COMP_WORDS[COMP_CWORD-1]}" "\${COMP_WORDS[COMP_CWORD]}")"
  COMPREPLY=($(compgen -W "$words" -- "\${COMP_WORDS[COMP_CWORD]}"))
}
complete -o default -F _quorate quorate`;
}

function zshScript(places: readonly CommandSpec[]): string {
  return `# Completion of quorate for zsh: source <(quorate completion zsh)
${wordsFunction(places)}
_quorate() {
  local one='' two=''
  if (( CURRENT > 2 )); then one="$words[2]"; fi
  if (( CURRENT > 3 )); then two="$words[3]"; fi
  local previous="$words[CURRENT-1]"
  # --option=value, and @file as a value.
  if compset -P 1 '--*='; then previous="\${IPREFIX%=}"; fi
  if compset -P '@'; then _files; return; fi
  local -a offered=(\${=$(_quorate_words "$one" "$two" "$previous" "$PREFIX")})
  compadd -- $offered || _files
}
(( $+functions[compdef] )) || { autoload -Uz compinit && compinit; }
compdef _quorate quorate`;
}

/** Returns the `case` pattern that matches a command and its arguments. Subcommands have their own patterns. */
function patternOf({ path, words }: CommandSpec): string {
  const isOpen = path.length === 1 && words.length === 0;
  return `'${[...path, '', ''].slice(0, 2).join(' ')}'${isOpen ? '*' : ''}`;
}

function valueLines(place: CommandSpec): readonly string[] {
  const at = patternOf(place);
  return place.flags
    .filter(({ takesValue }) => takesValue)
    .map(({ spellings, choices }) => {
      const patterns = spellings.map((spelling) => `${at}*' ${spelling}'`);
      return `  ${patterns.join(' | ')}) echo '${choices.join(' ')}' ;;`;
    });
}

function wordLine(place: CommandSpec): string {
  const offered = [...place.words, ...place.flags, { word: '--help' }].map(({ word }) => word);
  const echo = `echo '${offered.join(' ')}'`;
  return `    ${patternOf(place)}) ${place.takesFile ? `case "$4" in -*) ${echo} ;; esac` : echo} ;;`;
}

function fishScript(places: readonly CommandSpec[]): string {
  return `# Completion of quorate for fish: quorate completion fish | source
function __quorate_behind
    test (commandline -opc | string join ' ') = (string join ' ' -- quorate $argv)
end
function __quorate_in
    string match -q -- (string join ' ' -- quorate $argv '*') (commandline -opc | string join ' ')' '
end
complete -c quorate -f
${places.flatMap(fishLines).join('\n')}`;
}

function fishLines({ path, words, flags, takesFile }: CommandSpec): readonly string[] {
  const at = path.join(' ');
  const place = path.length === 0 ? '__quorate_behind' : '__quorate_in';
  return [
    ...words.map(
      ({ word, description }) =>
        `complete -c quorate -n '__quorate_behind ${at}' -a ${word} -d ${fishText(description)}`,
    ),
    ...flags.map((flag) => `complete -c quorate -n '${place} ${at}' ${fishFlag(flag)}`),
    ...(takesFile ? [`complete -c quorate -n '${place} ${at}' -F`] : []),
  ];
}

function fishFlag({ word, description, takesValue, choices }: Flag): string {
  const values = choices.length > 0 ? ` -x -a '${choices.join(' ')}'` : ' -r -F';
  return `-l ${word.slice(2)}${takesValue ? values : ''} -d ${fishText(description)}`;
}

function fishText(text: string): string {
  return `'${text.replaceAll(/['\\]/g, String.raw`\$&`)}'`;
}
