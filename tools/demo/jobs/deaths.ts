/**
 * Kills a leading manager, a leading gate and the leading Quorate node, each after a drawn number of results. Only those
 * are killed who have something to do that another must finish.
 */
import { setTimeout as pause } from 'node:timers/promises';
import type { Client } from '../../../src/client/client.ts';
import { between, type Random } from '../../../test/support/random.ts';
import type { Screen } from '../screen.ts';
import type { PartyProcess } from './parties.ts';
import type { Place, Progress } from './progress.ts';
import type { ClusterProcesses } from '../../../test/support/processes/cluster-processes.ts';

const LOOK_MS = 50;

/** Shares of all parts, in percent: late enough to have leaders, early enough to miss them. */
const MOMENTS = { least: 10, most: 65 };

export interface Death {
  readonly what: 'manager' | 'gate' | 'node';
  readonly killed: string;
  /** What a party had in hand; undefined: nothing was left to do. */
  readonly place?: Place | undefined;
  /** The node that led after it. */
  readonly successor?: string;
}

export interface DeathOptions {
  readonly random: Random;
  readonly progress: Progress;
  /** Parts that workers do of each job in each datacenter, and in all. */
  readonly parts: { readonly inPlace: number; readonly inAll: number };
  readonly quorate: Client;
  readonly parties: readonly PartyProcess[];
  readonly cluster: ClusterProcesses;
  readonly screen: Screen;
  readonly signal: AbortSignal;
}

type Find = (place: Place) => Promise<string | undefined>;

export class Deaths {
  readonly #options: DeathOptions;

  constructor(options: DeathOptions) {
    this.#options = options;
  }

  /** Resolves when all three are dead, and the node is back. */
  all(): Promise<readonly Death[]> {
    const { random, parts } = this.#options;
    const drawn = (): number =>
      Math.ceil((parts.inAll * between(random, MOMENTS.least, MOMENTS.most)) / 100);
    const [manager, gate, node] = [drawn(), drawn(), drawn()];
    return Promise.all([
      this.#killParty('manager', manager, (place) => this.#managerOf(place)),
      this.#killParty('gate', gate, (place) => this.#gateOf(place)),
      this.#killNode(node),
    ]);
  }

  async #managerOf(place: Place): Promise<string | undefined> {
    return (await this.#options.quorate.jobs.manager(place))?.manager_id;
  }

  async #gateOf({ job_id }: Place): Promise<string | undefined> {
    return (await this.#options.quorate.jobs.get(job_id))?.leader?.leader_id;
  }

  async #killParty(what: 'manager' | 'gate', moment: number, find: Find): Promise<Death> {
    const { parties, screen } = this.#options;
    await this.#reached(moment);
    for (;;) {
      const name = await this.#drawn(find);
      const party = parties.find(({ part }) => part.name === name);
      if (party !== undefined) {
        await party.kill();
        const killed = party.part.name;
        screen.say(screen.paint('red', `killed ${killed}`));
        return { what, killed, place: await this.#inHandOf(killed, find) };
      }
      if (this.#options.progress.parts === this.#options.parts.inAll)
        throw new Error(`everything was done before a ${what} could be killed`);
      await this.#wait();
    }
  }

  /** Who leads a drawn job that is not finished. */
  async #drawn(find: Find): Promise<string | undefined> {
    const open = this.#open();
    const place = open[Math.floor(this.#options.random() * open.length)];
    return place && find(place);
  }

  async #inHandOf(killed: string, find: Find): Promise<Place | undefined> {
    for (const place of this.#open()) if ((await find(place)) === killed) return place;
    return undefined;
  }

  async #killNode(moment: number): Promise<Death> {
    const { cluster, screen, signal } = this.#options;
    await this.#reached(moment);
    const killed = await cluster.leader();
    await cluster.kill(killed);
    screen.say(screen.paint('red', `killed ${killed}, which led the log`));
    const successor = await cluster.leader();
    screen.say(`${successor} leads the log`);
    // Nothing is started any more that nobody would stop.
    signal.throwIfAborted();
    await cluster.start(killed);
    screen.say(`${killed} is back on the same directory`);
    return { what: 'node', killed, successor };
  }

  #open(): readonly Place[] {
    const { progress, parts } = this.#options;
    return progress.open(parts.inPlace);
  }

  async #reached(moment: number): Promise<void> {
    while (this.#options.progress.parts < moment) await this.#wait();
  }

  async #wait(): Promise<void> {
    await pause(LOOK_MS, undefined, { signal: this.#options.signal });
  }
}
