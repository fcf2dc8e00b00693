/**
 * Kills a leading manager, a leading gate and the leading Quorate node, each after a random number of results. The manager
 * and the gate are chosen among those with unfinished jobs.
 */
import { setTimeout as pause } from 'node:timers/promises';
import type { Client } from '../../../src/client/client.ts';
import { between, type Random } from '../../../test/support/random.ts';
import type { Screen } from '../screen.ts';
import type { PartyProcess } from './parties.ts';
import type { DcJobKey, Progress } from './progress.ts';
import type { ClusterProcesses } from '../../../test/support/processes/cluster-processes.ts';

const POLL_MS = 50;

/** The range of progress, in percent, in which processes are killed: leaders exist by then, and work remains. */
const MOMENTS = { least: 10, most: 65 };

export interface Death {
  readonly what: 'manager' | 'gate' | 'node';
  readonly killed: string;
  /** An unfinished job that the killed process was leading, if any. */
  readonly place?: DcJobKey | undefined;
  /** The next leader, if a node was killed. */
  readonly successor?: string;
}

export interface DeathOptions {
  readonly random: Random;
  readonly progress: Progress;
  /** The number of parts for one job in one datacenter, and in total. */
  readonly parts: { readonly inPlace: number; readonly inAll: number };
  readonly quorate: Client;
  readonly parties: readonly PartyProcess[];
  readonly cluster: ClusterProcesses;
  readonly screen: Screen;
  readonly signal: AbortSignal;
}

type Find = (place: DcJobKey) => Promise<string | undefined>;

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

  async #managerOf(place: DcJobKey): Promise<string | undefined> {
    return (await this.#options.quorate.jobs.manager(place))?.manager_id;
  }

  async #gateOf({ job_id }: DcJobKey): Promise<string | undefined> {
    return (await this.#options.quorate.jobs.get(job_id))?.leader?.leader_id;
  }

  async #killParty(what: 'manager' | 'gate', moment: number, find: Find): Promise<Death> {
    const { parties, screen } = this.#options;
    await this.#reached(moment);
    for (;;) {
      const name = await this.#randomLeader(find);
      const party = parties.find(({ part }) => part.name === name);
      if (party !== undefined) {
        await party.kill();
        const killed = party.part.name;
        screen.say(screen.paint('red', `killed ${killed}`));
        return { what, killed, place: await this.#unfinishedJobOf(killed, find) };
      }
      if (this.#options.progress.parts === this.#options.parts.inAll)
        throw new Error(`everything was done before a ${what} could be killed`);
      await this.#wait();
    }
  }

  /** Returns the leader of a random unfinished job. */
  async #randomLeader(find: Find): Promise<string | undefined> {
    const open = this.#open();
    const place = open[Math.floor(this.#options.random() * open.length)];
    return place && find(place);
  }

  async #unfinishedJobOf(killed: string, find: Find): Promise<DcJobKey | undefined> {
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
    // Start no process after shutdown has begun, because it would be left running.
    signal.throwIfAborted();
    await cluster.start(killed);
    screen.say(`${killed} is back on the same directory`);
    return { what: 'node', killed, successor };
  }

  #open(): readonly DcJobKey[] {
    const { progress, parts } = this.#options;
    return progress.open(parts.inPlace);
  }

  async #reached(moment: number): Promise<void> {
    while (this.#options.progress.parts < moment) await this.#wait();
  }

  async #wait(): Promise<void> {
    await pause(POLL_MS, undefined, { signal: this.#options.signal });
  }
}
