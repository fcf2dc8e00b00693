/**
 * Plays a night of a fleet through the public API. Machines claim and complete items; then a GPU machine dies, a batch
 * of items fails until it is dead, and some are added to a queue that no worker serves.
 */
import { connect } from '../../src/client/client.ts';
import type { WorkView } from '../../src/projections/work-queue/queries.ts';
import {
  DEAD_MACHINE,
  durationOf,
  type Kind,
  KINDS,
  type Machine,
  MACHINES,
  MISSING_FILE,
  OUT_OF_MEMORY,
  UNSERVED_QUEUE,
} from './cast.ts';
import { sendHeartbeat } from './reports.ts';
import type { ShiftedNode } from './shifted-node.ts';

const MINUTE_MS = 60_000;
const STEP_MS = 30_000;
const STEPS_PER_HEARTBEAT = 6;
const BATCH = 1_000;
/** These leases are never extended, so they must last as long as the dashboard is viewed. */
const LEASE_SECONDS = 6 * 3_600;

export interface NightOptions {
  readonly minutes: number;
  /** A sweep in the queue `selfplay` brings the number of items up to this. */
  readonly items: number;
}

interface Attempt {
  readonly item: WorkView;
  readonly endsAt: number;
}

function numbered(name: string, count: number, first = 1): readonly string[] {
  return Array.from({ length: count }, (_nothing, number) => `${name}-${first + number}`);
}

function itemOf(queue: string, work_id: string, more: object = {}): object {
  const { type, gpus } = KINDS[queue] as Kind;
  const config = { board: 'hex8', players: 2, model: 'hex8_2p_v41' };
  return { work_id, queue, work_type: type, requires: { min_gpus: gpus }, config, ...more };
}

const ERRORS: Readonly<Record<string, string>> = { memory: OUT_OF_MEMORY, file: MISSING_FILE };

export class Night {
  readonly #node: ShiftedNode;
  readonly #options: NightOptions;
  readonly #client: ReturnType<typeof connect>;
  readonly #held = new Map(MACHINES.map((machine) => [machine, [] as readonly Attempt[]]));
  readonly #added = new Map<string, number>();
  #total = 0;
  #now = 0;

  constructor(node: ShiftedNode, options: NightOptions) {
    this.#node = node;
    this.#options = options;
    this.#client = connect(node.url, { timeoutMs: 120_000 });
  }

  async play(onProgress: (share: number) => void): Promise<void> {
    const steps = (this.#options.minutes * MINUTE_MS) / STEP_MS;
    const start = Date.now() - steps * STEP_MS;
    const incidents = new Map(
      this.#incidents().map(([share, run]) => [Math.round(share * steps), run]),
    );
    await Promise.all(MACHINES.map((machine) => this.#register(machine)));
    for (let step = 0; step <= steps; step++) {
      this.#now = start + step * STEP_MS;
      await this.#node.advance(this.#now);
      await this.#beat(step);
      await this.#addRoutineWork(step);
      await this.#addSweep(step / steps);
      await incidents.get(step)?.();
      await Promise.all([...this.#held.keys()].map((machine) => this.#work(machine)));
      onProgress(step / steps);
    }
    await this.#node.advance(Number.MAX_SAFE_INTEGER);
  }

  /** Returns the incidents, each with its time as a fraction of the run. */
  #incidents(): readonly (readonly [number, () => Promise<unknown>])[] {
    return [
      [0.6, () => this.#addFailing()],
      [0.8, () => this.#addUnserved()],
      [0.7, () => this.#loseMachine()],
      [0.95, () => this.#useTheRest()],
    ];
  }

  #post<Answer>(path: string, body: object): Promise<Answer> {
    return this.#client.request({ method: 'POST', path, body });
  }

  async #add(items: readonly object[]): Promise<void> {
    this.#total += items.length;
    if (items.length > 0) await this.#post('/v1/work/batch', { items });
  }

  #register({ id, model, gpus, queue, datacenter }: Machine): Promise<unknown> {
    return this.#client.propose('register_node', {
      node_id: id,
      gpu_model: model,
      gpu_count: gpus,
      cpu_milli: Math.max(32, gpus * 16) * 1000,
      memory_mib: Math.max(128, gpus * 128) * 1024,
      datacenter,
      worker: { queues: [queue] },
      reports: true,
    });
  }

  /** Adds an initial supply of items for all machines, and then more at an oscillating rate. */
  #addRoutineWork(step: number): Promise<void> {
    const minutes = (step * STEP_MS) / MINUTE_MS;
    return this.#add(
      Object.entries(KINDS).flatMap(([queue, { type, rate, minutes: usual }]) => {
        const before = this.#added.get(queue) ?? 0;
        const due = Math.floor(rate * (usual + minutes + 6 * Math.sin(minutes / 7)));
        this.#added.set(queue, due);
        return numbered(type, due - before, before + 1).map((id) => itemOf(queue, id));
      }),
    );
  }

  /** Adds the sweep during the first half of the night, and at the end what is missing. */
  async #addSweep(share: number): Promise<void> {
    const wanted = Math.floor(
      this.#options.items * (share === 1 ? 1 : 0.95 * Math.min(1, 2 * share)),
    );
    while (this.#total < wanted) {
      const ids = numbered('sweep', Math.min(BATCH, wanted - this.#total), this.#total);
      await this.#add(ids.map((id) => itemOf('selfplay', id, { priority: 10 })));
    }
  }

  #addFailing(): Promise<void> {
    const failing = (error: string): object => ({
      priority: 70,
      max_attempts: 2,
      config: { batch_size: 8192, error },
    });
    return this.#add([
      ...numbered('gauntlet-v42', 21).map((id) => itemOf('evaluate', id, failing('memory'))),
      ...numbered('export-v42', 4).map((id) => itemOf('export', id, failing('file'))),
      itemOf('export', 'publish-v42', {
        depends_on: ['gauntlet-v42-1', 'export-v42-1', 'finetune-1'],
      }),
    ]);
  }

  #addUnserved(): Promise<void> {
    return this.#add(
      numbered('gauntlet-v43', 12).map((id) => itemOf('evaluate', id, { queue: UNSERVED_QUEUE })),
    );
  }

  /** Stops a machine's heartbeats, so that the node declares it dead. */
  async #loseMachine(): Promise<void> {
    this.#held.delete(MACHINES.find(({ id }) => id === DEAD_MACHINE) as Machine);
  }

  async #beat(step: number): Promise<void> {
    if (step % STEPS_PER_HEARTBEAT !== 0) return;
    await Promise.all(
      [...this.#held].map(([machine, { length }]) => sendHeartbeat(this.#client, machine, length)),
    );
  }

  /** Gives the other views something to show. */
  async #useTheRest(): Promise<void> {
    const { locks, assignments, jobs, training } = this.#client;
    await locks.acquire('promote-model', { owner: 'cpu-02', ttl_seconds: LEASE_SECONDS });
    await assignments.assign({ job_id: 'replay-buffer', node_id: 'cpu-01' });
    await jobs.set('load-test-7', { target_dcs: ['east', 'west'] });
    await jobs.manage({ job_id: 'load-test-7', dc_id: 'east' }, { manager_id: 'cpu-03' });
    const result = {
      total_completed: 48_210,
      total_failed: 17,
      rate_milli: 803_500,
      elapsed_ms: MINUTE_MS,
    };
    await this.#client.propose('set_dc_result', {
      job_id: 'load-test-7',
      dc_id: 'west',
      status: 'completed',
      ...result,
    });
    await training.configure('hex8_2p', {});
    await training.report('hex8_2p', { games: 640 });
  }

  async #work(machine: Machine): Promise<void> {
    const held = this.#held.get(machine) as readonly Attempt[];
    const running = held.filter(({ endsAt }) => endsAt > this.#now);
    await Promise.all(
      held.filter((one) => !running.includes(one)).map(({ item }) => this.#finish(item)),
    );
    const claimed = await this.#claim(machine, machine.slots - running.length);
    const begun = claimed.map((item) => ({ item, endsAt: this.#now + durationOf(item) }));
    this.#held.set(machine, [...running, ...begun]);
  }

  async #claim(
    { id, model, gpus, slots, queue }: Machine,
    max: number,
  ): Promise<readonly WorkView[]> {
    if (max === 0) return [];
    const gpu = model === null ? null : { model, count: (gpus / slots) * max };
    const body = {
      node_id: id,
      filter: { queues: [queue], gpu, max },
      lease_seconds: LEASE_SECONDS,
    };
    const { claimed } = await this.#post<{ claimed: readonly WorkView[] }>('/v1/work/claim', body);
    await Promise.all(
      claimed.map(({ work_id, token }) => this.#post(`/v1/work/${work_id}/start`, { token })),
    );
    return claimed;
  }

  #finish({ work_id, token, config }: WorkView): Promise<unknown> {
    const error = ERRORS[config['error'] as string];
    return error === undefined
      ? this.#post(`/v1/work/${work_id}/complete`, { token, result: { games: 512 } })
      : this.#post(`/v1/work/${work_id}/fail`, { token, error, delay_seconds: 0 });
  }
}
