/** `quorate forget` erases the history from the files of running nodes, and reports which members still hold it. */
import { z } from 'zod';
import { withNode, type Service } from '../terminal/connection.ts';
import type { ConnectionFlags } from '../terminal/declare.ts';
import { describeErased, ERASED, type Erased } from '../terminal/erased-history.ts';
import { CommandError, EXIT } from '../terminal/exit.ts';
import { parseResponse } from '../terminal/node-address.ts';
import type { Report } from '../terminal/report.ts';
import type { Invocation } from '../terminal/screen.ts';
import { escapeControls } from '../../base/terminal-text.ts';

export interface ForgetOptions extends ConnectionFlags {
  readonly group?: string;
}

/** How long a node may take. It writes a snapshot and rewrites its store. */
const TIMEOUT_SECONDS = 60;

export async function forget(invocation: Invocation, options: ForgetOptions): Promise<Report> {
  const erased: Erased[] = [];
  const failures: string[] = [];
  for (const url of options.url)
    await withNode(invocation, { ...options, url: [url] }, (service) => forgetAt(service, options))
      .then((one) => erased.push(one))
      .catch((error: unknown) => failures.push(describeFailure(url, error, options)));
  const done = new Set(erased.map(({ node_id }) => node_id));
  const members = new Set(erased.flatMap(({ other_members }) => other_members));
  const remaining = [...members].filter((id) => !done.has(id));
  const lines = [...erased.flatMap(describeErased), ...failures, ...describeRemaining(remaining)];
  const left = [...failures, ...remaining, ...erased.flatMap((one) => one.remaining)];
  return {
    exit: left.length === 0 ? EXIT.fine : EXIT.finding,
    data: { erased, failures, remaining_nodes: remaining },
    lines: lines.map(escapeControls),
  };
}

async function forgetAt({ client, call }: Service, { group }: ForgetOptions): Promise<Erased> {
  const response = await client.request(
    {
      method: 'POST',
      path: '/v1/raft/snapshot',
      query: { group, timeout: `${TIMEOUT_SECONDS}s` },
      body: { forget: true },
      isKeyless: true,
    },
    { ...call, timeoutMs: 2_000 * TIMEOUT_SECONDS },
  );
  return parseResponse(z.object({ erased: ERASED }), response).erased;
}

/** Returns a line for the report. If only one node was named, its error ends the command. */
function describeFailure(url: string, error: unknown, options: ForgetOptions): string {
  if (!(error instanceof CommandError) || options.url.length === 1) throw error;
  return `${url}: not erased: ${error.message.replaceAll(/\s*\n\s*/g, ' ')}`;
}

function describeRemaining(nodes: readonly string[]): readonly string[] {
  if (nodes.length === 0) return ['no other member remains; live rows and backups are unchanged'];
  return [`not erased by this command: ${nodes.join(', ')}; name their addresses in --url`];
}
