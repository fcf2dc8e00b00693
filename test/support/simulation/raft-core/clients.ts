/**
 * Clients that read and write in a closed loop. A client usually stays with one node, so deposed leaders get requests
 * too. After a timeout it picks a node again; the abandoned request may still be settled later.
 */
import type { RequestResult } from '../../../../src/protocols/raft/core/input.ts';
import type { CoreRequest } from './request.ts';
import type { Chance } from './chance.ts';
import type { Host } from './host.ts';
import type { HostState } from './host-state.ts';
import type { Cluster } from './cluster.ts';

const TIMEOUT_MS = 700;
const THINKING_MS = 25;
/** The probability that a client stays with the node that responded. */
const STAY_PROBABILITY = 0.9;
const WRITES_MAX = 4;
const PADDING_MAX = 60;
/** The padding of an occasional large frame. */
const LARGE_BYTES = 600;

export class Clients {
  readonly #cluster: Cluster;
  readonly #chance: Chance;
  /** The callbacks of waiting clients, by request id. */
  readonly #waiting = new Map<number, (served: boolean) => void>();
  /** Reads that wait for their host to apply `index`. */
  readonly #reading: { readonly asked: CoreRequest; readonly index: number }[] = [];
  #stopped = false;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#chance = cluster.chance.named('clients');
    for (let client = 0; client < cluster.plan.clients; client += 1)
      cluster.scheduler.after(this.#chance.between(0, 200), () => this.#act(this.#pickHost()));
  }

  /** Stops new requests. */
  stop(): void {
    this.#stopped = true;
  }

  /** Starts a read. `answered` receives true if the read was served, and false if it was refused. */
  read(host: Host, answered: (served: boolean) => void): CoreRequest {
    const asked = this.#cluster.ask(host, 'read', 0);
    this.#waiting.set(asked.id, answered);
    host.tell({ kind: 'read', id: asked.id });
    return asked;
  }

  settled(asked: CoreRequest, settled: RequestResult): void {
    if (settled.kind !== 'readable') {
      this.#free(asked, false);
      return;
    }
    this.#reading.push({ asked, index: settled.index });
    this.applied(asked.host);
  }

  /** Serves the waiting reads whose index the host has now applied. */
  applied(host: HostState): void {
    for (let at = this.#reading.length - 1; at >= 0; at -= 1) {
      const { asked, index } = this.#reading[at]!;
      if (asked.host !== host || host.applied < index) continue;
      this.#reading.splice(at, 1);
      this.#cluster.story.figures.count('read served');
      this.#cluster.laws.served(asked, host.applied);
      this.#free(asked, true);
    }
  }

  lost(host: Host): void {
    for (let at = this.#reading.length - 1; at >= 0; at -= 1)
      if (this.#reading[at]!.asked.host === host) this.#reading.splice(at, 1);
  }

  #free(asked: CoreRequest, served: boolean): void {
    const next = this.#waiting.get(asked.id);
    this.#waiting.delete(asked.id);
    next?.(served);
  }

  #act(host: Host): void {
    if (this.#stopped) return;
    let free = true;
    const next = (served = true): void => {
      if (!free) return;
      free = false;
      const then = served && this.#chance.happens(STAY_PROBABILITY) ? host : this.#pickHost();
      this.#cluster.scheduler.after(this.#chance.between(0, THINKING_MS), () => this.#act(then));
    };
    this.#cluster.scheduler.after(TIMEOUT_MS, () => next(false));
    if (!host.up) return;
    if (this.#chance.happens(0.3)) this.read(host, next);
    else this.#write(host, next);
  }

  #write(host: Host, next: (served?: boolean) => void): void {
    const count = this.#chance.happens(0.3) ? this.#chance.whole(2, WRITES_MAX) : 1;
    const padding = this.#chance.happens(0.05) ? LARGE_BYTES : this.#chance.below(PADDING_MAX);
    // A refused batch is settled synchronously, so check the outcome before waiting.
    const asked = this.#cluster.write(host, count, padding);
    const last = asked.at(-1)!;
    if (last.outcome === undefined) this.#waiting.set(last.id, () => next());
    else next(last.outcome === 'committed');
  }

  #pickHost(): Host {
    const { leader, hosts } = this.#cluster;
    return leader !== undefined && this.#chance.happens(0.8) ? leader : this.#chance.pick(hosts);
  }
}
