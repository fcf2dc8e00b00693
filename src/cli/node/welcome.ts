/** Prints the address of a node for `quorate start`, and commands to try once the node is ready. */
import { setTimeout as pause } from 'node:timers/promises';
import type { Logger } from 'pino';
import type { Config } from '../../config/config.ts';
import type { Node } from '../../node/node.ts';
import type { Invocation } from '../terminal/screen.ts';
import { ownCommand } from '../terminal/this-command.ts';

const POLL_MS = 200;

interface Welcome {
  readonly config: Config;
  readonly logger: Logger;
  readonly invocation: Invocation;
}

/** Prints the welcome text to stderr, because stdout carries the log. Resolves when the node is ready or stops. */
export async function printWelcome(
  { invocation, config, logger }: Welcome,
  node: Node,
): Promise<void> {
  const { screen, env } = invocation;
  const { url, nodeId } = node;
  logger.info({ url }, 'listening');
  const title = screen.paint('bold', `Quorate, node ${nodeId}`);
  const place = `${screen.paint('cyan', url)}, where a browser finds the dashboard`;
  for (const line of ['', `${title}, listening at ${place}`, '']) screen.printStderr(line);
  if (!(await waitUntilReady(node, (reason) => screen.printStderr(`Not ready yet: ${reason}.`))))
    return;
  logger.info('ready');
  const asksForToken = config.http.tokensFile !== undefined;
  const tips = tipsFor({ url, command: ownCommand(env), asksForToken });
  for (const line of ['Ready.', ...tips, '', screen.paint('dim', 'Ctrl-C stops it.'), ''])
    screen.printStderr(line);
}

/** Polls until the node is ready, and reports each new reason why it is not. Returns false if the node stops first. */
async function waitUntilReady(node: Node, report: (reason: string) => void): Promise<boolean> {
  let reported = '';
  for (let reason = await node.unreadiness(); !node.isStopping; reason = await node.unreadiness()) {
    if (reason === undefined) return true;
    if (reason !== reported) report(reason);
    reported = reason;
    await pause(POLL_MS, undefined, { ref: false });
  }
  return false;
}

interface TipOptions {
  readonly url: string;
  readonly command: string;
  readonly asksForToken: boolean;
}

function tipsFor({ url, command, asksForToken }: TipOptions): readonly string[] {
  const token = asksForToken ? ' -H "authorization: Bearer $QUORATE_TOKEN"' : '';
  const item = '{"work_id":"w1","work_type":"training"}';
  return [
    `Three things to try from another terminal${asksForToken ? ', with a token in QUORATE_TOKEN' : ''}:`,
    `  ${command} status --url ${url}`,
    `  curl ${url}/v1/work${token} -H 'content-type: application/json' -d '${item}'`,
    `  ${command} log replay --url ${url}`,
  ];
}
