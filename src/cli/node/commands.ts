/** Declares the commands that take the settings of a node. */
import { Argument, Command, Option } from 'commander';
import { isSettingName, type SettingName } from '../../config/settings.ts';
import {
  awaitAndPrint,
  type ExitCallback,
  formatExamples,
  type OutputFlags,
  outputOption,
} from '../terminal/declare.ts';
import type { Exit } from '../terminal/exit.ts';
import type { Invocation } from '../terminal/screen.ts';
import { type ConfigOptions, SETTING_FLAGS, showConfig } from './config.ts';
import type { ProbeKind } from './probe.ts';

export function addStart(program: Command, invocation: Invocation, ends: ExitCallback): void {
  withSettings(program.command('start'))
    .addHelpText(
      'after',
      formatExamples(
        'quorate start',
        'quorate start --data-dir /var/lib/quorate --p2p-port 8770',
        'quorate start --node-id node-1 --peers node-2@127.0.0.1:8771:4322,node-3@127.0.0.1:8772:4323',
        'quorate start --node-id node-4 --p2p-port 8773 --raft-port 4324 --join 127.0.0.1:4321',
        'quorate start --config /etc/quorate/node.conf --hosts /etc/quorate/hosts.yaml',
      ),
    )
    .action((options: SettingOptions) => ends(loadAndStart(invocation, configOptions(options))));
}

/** Imports the node's modules lazily, so that other commands start quickly. */
async function loadAndStart(invocation: Invocation, options: ConfigOptions): Promise<Exit> {
  const { start } = await import('./start.ts');
  return start(invocation, options);
}

export function addProbe(program: Command, invocation: Invocation, ends: ExitCallback): void {
  withSettings(program.command('probe'))
    .addArgument(new Argument('[check]').choices(['ready', 'live']).default('ready'))
    .addHelpText(
      'after',
      formatExamples('quorate probe', 'quorate probe live --config /etc/quorate/quorate.json'),
    )
    .action(async (kind: ProbeKind, options: SettingOptions) => {
      const { probe } = await import('./probe.ts');
      return ends(probe(invocation, kind, configOptions(options)));
    });
}

export function addConfig(program: Command, invocation: Invocation, ends: ExitCallback): void {
  withSettings(program.command('config'))
    .addOption(outputOption())
    .addHelpText(
      'after',
      formatExamples('quorate config', 'QUORATE_P2P_PORT=0 quorate config -o json'),
    )
    .action((options: SettingOptions & OutputFlags) =>
      ends(awaitAndPrint(invocation, options, showConfig(invocation, configOptions(options)))),
    );
}

export function addEtcd(program: Command, invocation: Invocation, ends: ExitCallback): void {
  const etcd = program.command('etcd');
  withSomeSettings(etcd.command('check'), (name) => name.startsWith('ETCD_'))
    .description('try members, rights, request size, alarms and space with the settings of a node')
    .addOption(outputOption())
    .addHelpText(
      'after',
      formatExamples(
        'quorate etcd check --config /etc/quorate/quorate.json',
        'quorate etcd check --etcd-endpoints https://etcd-1:2379 --etcd-tls-ca ca.crt',
      ),
    )
    .action(async (options: SettingOptions & OutputFlags) => {
      const { checkEtcd } = await import('./etcd-check.ts');
      return ends(
        awaitAndPrint(invocation, options, checkEtcd(invocation, configOptions(options))),
      );
    });
}

/** Returns the settings of a command line such as `quorate start --port 8771`, or undefined for any other command. */
export function settingsAmong(words: readonly string[]): ConfigOptions | undefined {
  const at = words.indexOf('start');
  // Other programs, such as `env` and `docker`, may give the node other settings than this process sees.
  const isDirect = /(?:^|\/)(?:quorate|node|npx|main\.js)$/.test(String(words[0]));
  if (at < 0 || !isDirect) return undefined;
  const command = withSettings(new Command('quorate start')).exitOverride();
  return configOptions(command.parse(words.slice(at + 1), { from: 'user' }).opts<SettingOptions>());
}

/** Flag values by commander's option name, such as `p2pPort`. A switch without a value is `true`. */
type SettingOptions = Readonly<Record<string, string | true>> & { readonly config?: string };

/** Adds `--config`, and a flag for each setting that `isWanted` accepts. */
function withSomeSettings(command: Command, isWanted: (name: SettingName) => boolean): Command {
  command.option(
    '--config <file>',
    'file of settings: a JSON object such as { "p2p_port": 8770 }, or lines such as P2P_PORT=8770',
  );
  const wanted = SETTING_FLAGS.filter(({ name }) => isWanted(name));
  for (const { flag, value, takesList, description } of wanted) {
    const option = new Option(`${flag} ${value}`, description);
    command.addOption(takesList ? option.argParser(joinValues) : option);
  }
  return command;
}

function withSettings(command: Command): Command {
  return withSomeSettings(command, () => true).addOption(
    new Option('--port <value>', 'the same as --p2p-port').conflicts('p2pPort'),
  );
}

/** Joins the values of a repeated flag, so that `--peers a --peers b` equals `--peers a,b`. */
function joinValues(text: string, before: string | undefined): string {
  return before === undefined ? text : `${before},${text}`;
}

function configOptions({ config, ...options }: SettingOptions): ConfigOptions {
  const said = Object.entries(options).map(([name, text]) => [settingOf(name), text] as const);
  const flags: Partial<Record<SettingName, string>> = {};
  for (const [name, text] of said) if (isSettingName(name)) flags[name] = wordFor(text);
  return config === undefined ? { flags } : { flags, config };
}

function wordFor(text: string | true): string {
  return text === true ? 'yes' : text;
}

/** Converts an option name to a setting name, such as `p2pPort` to `P2P_PORT`. */
function settingOf(option: string): string {
  if (option === 'port') return 'P2P_PORT';
  return option.replaceAll(/[A-Z]/g, (letter) => `_${letter}`).toUpperCase();
}
