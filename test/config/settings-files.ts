/** Loads settings as `quorate start` does, from files that a test gives as text. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type ConfigOptions, type LoadedConfig, readConfig } from '../../src/cli/node/config.ts';
import type { Invocation } from '../../src/cli/terminal/screen.ts';
import type { Config } from '../../src/config/config.ts';
import { temporaryFolder } from '../support/folder.ts';

export interface Given {
  readonly env?: NodeJS.ProcessEnv;
  readonly flags?: ConfigOptions['flags'];
  readonly conf?: string;
  readonly hosts?: readonly (string | Buffer)[];
}

async function saved(name: string, content: string | Buffer): Promise<string> {
  const path = join(await temporaryFolder(), name);
  await writeFile(path, content);
  return path;
}

export async function readSettings({ env, flags, conf, hosts }: Given): Promise<LoadedConfig> {
  const paths = hosts && (await Promise.all(hosts.map((text) => saved('hosts.yaml', text))));
  return readConfig({ env: { ...env } } as Invocation, {
    flags: { ...flags, ...(paths && { HOSTS: paths.join(',') }) },
    ...(conf !== undefined && { config: await saved('node.conf', conf) }),
  });
}

export async function configOf(given: Given): Promise<Config> {
  const loaded = await readSettings(given);
  if (loaded.kind === 'faults') throw new Error(JSON.stringify(loaded.faults));
  return loaded.config;
}

/** Returns the errors, with the folders of files left out. */
export async function problemsOf(given: Given): Promise<readonly string[]> {
  const loaded = await readSettings(given);
  const faults = loaded.kind === 'faults' ? loaded.faults : [];
  return faults.map(({ name, problem }) => `${name} ${problem}`.replaceAll(/\/\S*\//g, ''));
}
