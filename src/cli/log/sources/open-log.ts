/**
 * Selects and opens the log that a command reads. The command line takes precedence over the environment, and the
 * default is `./data`. Settings, LevelDB and the rules are loaded only if the command needs them.
 */
import type { StoreDefect } from '../../../log/offline/archive.ts';
import type { Finding } from '../../../projections/history/audit-source.ts';
import { CommandError, EXIT } from '../../terminal/exit.ts';
import { addressesIn, type ConnectionFlags } from '../../terminal/declare.ts';
import type { Invocation } from '../../terminal/screen.ts';
import { withNode } from '../../terminal/connection.ts';
import { openNode } from './online.ts';
import type { LogSource, Records } from './source.ts';

/** The options every `log` command has. */
export interface LogOptions {
  readonly dataDir?: string;
  readonly url?: readonly string[];
  readonly token?: string;
  readonly group: string;
}

type LogLocation =
  | { readonly kind: 'directory'; readonly directory: string }
  | { readonly kind: 'node'; readonly url: readonly string[] };

const DIRECTORY_DEFAULT = './data';

/** Returns one location for each argument that is defined. */
function locationsIn(
  dataDir: string | undefined,
  url: ConnectionFlags['url'] | undefined,
): readonly LogLocation[] {
  const places: LogLocation[] = [];
  if (dataDir !== undefined) places.push({ kind: 'directory', directory: dataDir });
  if (url !== undefined) places.push({ kind: 'node', url });
  return places;
}

/** Returns the data directory that a node would use with this environment. */
async function directoryIn(env: NodeJS.ProcessEnv): Promise<string | undefined> {
  if (!Object.keys(env).some((name) => name.includes('DATA_DIR'))) return undefined;
  const { fromEnvironment } = await import('../../../config/sources.ts');
  const { path } = await import('../../../config/values.ts');
  const text = fromEnvironment(env).said.get('DATA_DIR')?.text;
  return path.safeParse(text).data ?? text;
}

/** Returns the log's location. Command-line options take precedence over the environment. */
async function resolveLocation(
  { dataDir, url }: LogOptions,
  env: NodeJS.ProcessEnv,
): Promise<LogLocation> {
  const said = locationsIn(dataDir, url);
  const places = said.length > 0 ? said : locationsIn(await directoryIn(env), addressesIn(env));
  const [place = { kind: 'directory', directory: DIRECTORY_DEFAULT }, other] = places;
  if (other === undefined) return place;
  throw new CommandError(
    EXIT.usage,
    'name either a directory with --data-dir or a node with --url, not both',
  );
}

/** Opens the selected log, passes it to `work`, and closes it even if `work` throws. */
export async function withRecords<Result>(
  invocation: Invocation,
  options: LogOptions,
  work: (source: LogSource<Records>) => Promise<Result>,
): Promise<Result> {
  const { group, token } = options;
  const place = await resolveLocation(options, invocation.env);
  if (place.kind === 'directory') {
    const { openDirectory } = await import('./offline.ts');
    return useAndClose(openDirectory(place.directory, group), work);
  }
  const asking = { url: place.url, ...(token !== undefined && { token }) };
  return withNode(invocation, asking, (service) => useAndClose(openNode(service, group), work));
}

/** Like `withRecords`, with the rules of the log's group. */
export function withLog<Result>(
  invocation: Invocation,
  options: LogOptions,
  work: (source: LogSource) => Promise<Result>,
): Promise<Result> {
  return withRecords(invocation, options, async (source) => {
    const { projectionsOf } = await import('../../../projections/registry.ts');
    const projections = projectionsOf(source.evidence.group.id);
    return work({ ...source, evidence: { ...source.evidence, projections } });
  });
}

async function useAndClose<Result>(
  opened: Promise<LogSource<Records>>,
  work: (source: LogSource<Records>) => Promise<Result>,
): Promise<Result> {
  const source = await opened;
  try {
    return await work(source);
  } finally {
    await source.close();
  }
}

/** Converts store-level errors to findings. They belong to no entry, so their index is 0. */
export function storeFindings({ storeFaults, evidence }: LogSource): readonly Finding[] {
  return storeFaults.map((fault) => findingOf(fault, evidence.group.id));
}

function findingOf({ where, offset, reason }: StoreDefect, group: string): Finding {
  return { group, index: 0, where, offset, problem: reason };
}
