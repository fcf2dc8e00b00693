/**
 * Answers the client's reads from the directory of a stopped node, with the endpoints that a running node uses. No
 * port is opened: the client gets a `fetch` that routes in this process.
 */
import createRouter from 'find-my-way';
import {
  JSON_TYPE,
  PARAM_LENGTH_MAX,
  refusal,
  type Reply,
  routePattern,
  unescapeParams,
} from '../../../api/endpoint/endpoint.ts';
import { type PastEndpoint, readsPast } from '../../../api/endpoint/past.ts';
import { type PastSource, refusePastError } from '../../../api/endpoint/past-source.ts';
import { type PastLog, type StoredEntry, timeOf } from '../../../api/past/past-log.ts';
import { PastReader } from '../../../api/past/past-reader.ts';
import { ENDPOINTS } from '../../../api/server/endpoints.ts';
import { localView, ViewHost } from '../../../api/server/view-host.ts';
import { problem } from '../../../api/wire/problem.ts';
import { findFirst } from '../../../base/binary-search.ts';
import { realClock } from '../../../base/real-clock.ts';
import type { AuditRecord } from '../../../log/format/audit-record.ts';
import { NO_MEMBERS } from '../../../log/format/members.ts';
import type { AuditSource } from '../../../projections/history/audit-source.ts';
import { CommandError, EXIT } from '../../terminal/exit.ts';
import type { OpenedDirectory } from '../../terminal/screen.ts';
import { openDirectory } from './offline.ts';
import type { LogSource } from './source.ts';

const NO_ROUTE = problem(
  'not-found',
  'this cannot be read from a directory; check the id, or ask a running node',
);

export class DirectoryService implements OpenedDirectory {
  readonly #log: LogSource;
  readonly #source: PastSource;
  readonly #router = createRouter({ maxParamLength: PARAM_LENGTH_MAX });

  private constructor(log: LogSource) {
    const startView = () => Promise.resolve(localView(new ViewHost(ENDPOINTS)));
    this.#log = log;
    this.#source = {
      reader: new PastReader({ clock: realClock, startView }),
      node: { nodeId: '', leader: undefined, members: NO_MEMBERS },
      now: realClock.now(),
      open: () => Promise.resolve({ log: pastLogIn(log.evidence), headers: {} }),
    };
    for (const endpoint of ENDPOINTS.filter(readsPast))
      this.#router.on('GET', routePattern(endpoint.path), () => undefined, endpoint);
  }

  /** @throws CommandError if the directory has no readable log of the group. */
  static async open(directory: string, group: string): Promise<DirectoryService> {
    const log = await openDirectory(directory, group);
    const [fault] = log.storeFaults;
    if (fault === undefined) return new DirectoryService(log);
    await log.close();
    throw damaged(`${fault.where}: ${fault.reason}`);
  }

  async fetch(url: URL): Promise<Response> {
    const reply = await this.#reply(url).catch(refusePastError);
    if (reply.kind === 'content') return new Response(String(reply.body), reply);
    const headers = { 'content-type': JSON_TYPE };
    return new Response(JSON.stringify(reply.problem), { status: reply.problem.status, headers });
  }

  async close(): Promise<void> {
    await this.#source.reader.stop();
    await this.#log.close();
  }

  async #reply({ pathname: path, search }: URL): Promise<Reply> {
    const found = this.#router.find('GET', `${path}${search}`);
    if (found === null) return refusal(NO_ROUTE);
    return (found.store as PastEndpoint).past(this.#source, {
      method: 'GET',
      path,
      params: unescapeParams(found.params),
      query: found.searchParams,
      headers: {},
      body: undefined,
      gone: () => new AbortController().signal,
    });
  }
}

function pastLogIn(evidence: AuditSource): PastLog {
  const { group: id, first, last, snapshots } = evidence;
  const log: PastLog = {
    id,
    bounds: () => ({ first, last }),
    indexAt: async (time) =>
      (await findFirst(first, last, async (index) => Number(await timeOf(log, index)) > time)) - 1,
    snapshots: () => Promise.resolve(snapshots.map(({ index }) => ({ index, bytes: 0 })).reverse()),
    async *snapshot(wanted) {
      for (const one of snapshots.filter(({ index }) => index === wanted)) yield* one.content();
    },
    read: (from, to) => entriesIn(evidence, from, to),
  };
  return log;
}

async function* entriesIn(
  evidence: AuditSource,
  from: number,
  to: number,
): AsyncGenerator<readonly StoredEntry[]> {
  for await (const records of evidence.read(from)) {
    const entries = records.filter(({ index }) => index <= to).flatMap(entryIn);
    if (entries.length > 0) yield entries;
    if (records.some(({ kind, index }) => kind === 'entry' && index >= to)) return;
  }
}

/** Damage beside an entry is harmless, because a missing outcome is decided again. */
function entryIn(record: AuditRecord): readonly StoredEntry[] {
  if (record.kind === 'entry') return [record];
  if (record.what === 'record') return [];
  throw damaged(`entry ${record.index}: ${record.reason}`);
}

function damaged(what: string): CommandError {
  return new CommandError(
    EXIT.corrupt,
    `the log is damaged (${what}); \`quorate log verify\` lists every fault`,
  );
}
