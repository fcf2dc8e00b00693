/** Allocates ports for several nodes on this machine, either consecutively or from the free ports. */
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type Server } from 'node:net';
import { CommandError, EXIT } from '../terminal/exit.ts';

const PORT_MAX = 65_535;

/**
 * The range to search for free ports. It is below Linux's ephemeral range (`ip_local_port_range`, from 32 768), in
 * which an outgoing connection could take the port before the node binds it, or while the node is down.
 */
const FREE = { first: 15_000, last: 32_000 };
/** Maximum number of ports to try. If this many fail, the cause is not that ports are in use. */
const TRIES_MAX = 1_000;

/**
 * Returns `count` consecutive ports, starting at `first`.
 * @param first 0 selects arbitrary free ports. Each stays bound until all are found, so that they are distinct.
 * @param others ports to avoid, because they are allocated but not yet bound
 */
export function allocatePorts(
  first: number,
  count: number,
  others: readonly number[] = [],
): Promise<readonly number[]> {
  if (first === 0) return freePorts(count, others);
  if (first + count - 1 > PORT_MAX)
    throw new CommandError(
      EXIT.usage,
      `${count} ports from ${first} on go beyond ${PORT_MAX}; choose a lower first port`,
    );
  return Promise.resolve(Array.from({ length: count }, (_, place) => first + place));
}

async function freePorts(count: number, others: readonly number[]): Promise<readonly number[]> {
  const held = new Map<number, Server>();
  for (let tries = 0; held.size < count && tries < TRIES_MAX; tries += 1)
    await hold(randomInt(FREE.first, FREE.last), held, others);
  await Promise.all([...held.values()].map((server) => once(server.close(), 'close')));
  if (held.size < count)
    throw new CommandError(
      EXIT.finding,
      'found no free port on 127.0.0.1; stop programs that hold many ports',
    );
  return [...held.keys()];
}

async function hold(
  port: number,
  held: Map<number, Server>,
  others: readonly number[],
): Promise<void> {
  if (held.has(port) || others.includes(port)) return;
  const server = createServer().listen(port, '127.0.0.1');
  const isFree = await once(server, 'listening').then(
    () => true,
    () => false,
  );
  if (isFree) held.set(port, server);
}
