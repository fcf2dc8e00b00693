/** A running node with a token for each role, and for the machines `gpu-1` and `gpu-2`. */
import { onTestFinished } from 'vitest';
import { type Credential, parseTokens } from '../../../src/api/access/tokens.ts';
import { RULES_VERSION } from '../../../src/projections/state-machine/rules.ts';
import { Listening } from '../../support/api/listening.ts';
import { type NodeChanges, startNode, until } from '../../support/api/running-node.ts';
import { Asking } from '../ask.ts';
import { bearing, CREDENTIALS, tokenAccess, TOKENS } from './token-node.ts';

export const ONE_TOKEN = 'token-of-the-first-machine';
const TWO_TOKEN = 'token-of-the-second-machine';
export const ONE = bearing(ONE_TOKEN);
export const TWO = bearing(TWO_TOKEN);
export const ADMIN = bearing(TOKENS.admin);

export function credentialsOf(...entries: readonly object[]): readonly Credential[] {
  const read = parseTokens(JSON.stringify(entries));
  if (read.kind === 'fault') throw new Error(read.problem);
  return [...CREDENTIALS, ...read.credentials];
}

/** The node stops with the test. */
export async function startMachineNode(rules = RULES_VERSION, changes: NodeChanges = {}) {
  const access = tokenAccess({
    credentials: credentialsOf(
      { node: 'gpu-1', token: ONE_TOKEN },
      { node: 'gpu-2', token: TWO_TOKEN },
    ),
  });
  const node = await startNode({ ...changes, access });
  onTestFinished(() => node.stop());
  for (let version = 2; version <= rules; version++)
    await node.group.propose({ type: 'raise_rules_version', data: { version } }, 'control');
  const url = await node.server.listen({ host: '127.0.0.1', port: 0 });
  const listen = async (query = 'after=none', headers = ONE): Promise<Listening> => {
    const listening = await Listening.connect(url, query, headers);
    onTestFinished(() => listening.socket.terminate());
    return listening;
  };
  return { node, access, listen, ask: new Asking(node.server) };
}

/** Sends messages on a websocket, and returns the response to each. */
export async function responsesTo(
  client: Listening,
  messages: readonly object[],
): Promise<readonly Readonly<Record<string, unknown>>[]> {
  const from = client.heard.length;
  const answers = () => client.heard.slice(from).filter((message) => 'ref' in message);
  client.say(messages.map((message, ref) => ({ ...message, ref })));
  await until('every message is answered', () => answers().length === messages.length);
  return answers().toSorted((one, other) => Number(one['ref']) - Number(other['ref']));
}
