/** `quorate agent` as a process that ends with the test, and what the log says of machines. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { onTestFinished } from 'vitest';
import type { Client } from '../../../src/client/client.ts';
import type { MembershipEvent } from '../../../src/projections/nodes/nodes.ts';
import { PROGRAM } from '../../support/processes/quorate-command.ts';
import { withoutSuspicions } from '../../support/suspicions.ts';

export function startAgent(words: readonly string[], under: readonly string[] = []) {
  const [program, ...rest] = [...under, process.execPath, PROGRAM, 'agent', ...words];
  const child = spawn(program!, rest, { stdio: ['ignore', 'ignore', 'pipe'] });
  const agent = { child, output: '', ended: once(child, 'exit') };
  child.stderr.setEncoding('utf8').on('data', (text: string) => (agent.output += text));
  onTestFinished(() => void child.kill('SIGKILL'));
  return agent;
}

/** Returns the logged changes of machines after an index, without suspicions. */
export async function loggedEvents(
  quorate: Client,
  after = 0,
): Promise<readonly MembershipEvent[]> {
  const { items } = await quorate.log.read({
    after,
    types: ['node_membership_event'],
    limit: 1000,
  });
  const events = items.flatMap(({ data }) => (data as { events: MembershipEvent[] }).events);
  return withoutSuspicions(events, (event) => event);
}

export interface SeenMember {
  readonly id: string;
  readonly state: string;
  readonly addresses: readonly string[];
  readonly via: string | null;
}

/** The machines that both the gossip of the asked node and the log take for alive. */
export async function aliveMembers(quorate: Client): Promise<readonly SeenMember[]> {
  const { members, swim_started } = await quorate.request<{
    members: SeenMember[];
    swim_started: boolean;
  }>({ method: 'GET', path: '/swim/members' });
  const logged = (await quorate.nodes.list({ state: 'alive' })).items.map(({ node_id }) => node_id);
  return members.filter(
    ({ id, state }) => swim_started && state === 'alive' && logged.includes(id),
  );
}
