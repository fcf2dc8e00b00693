/** Turns `--gpu` into the devices that a worker or an agent offers. */
import type { Clock } from '../../base/time.ts';
import type { GpuUse } from '../../node/services/host-load.ts';
import { type Device, hasMixedModels, usableDevices, usageOf } from './gpu-devices.ts';
import { type Inventory, NvidiaSmi } from './nvidia-smi.ts';

export interface Gpus {
  readonly model: string;
  readonly count: number;
}

export type GpuFlag = Gpus | 'auto';

/** The requested GPUs cannot be offered. The message tells the user what to do. */
export class GpuError extends Error {
  override readonly name = 'GpuError';
  readonly code: 'unavailable' | 'still-in-use';

  constructor(code: GpuError['code'], message: string) {
    super(message);
    this.code = code;
  }
}

export class GpuOffer {
  /** The devices that suit the flag, whether or not another worker has them. */
  readonly candidates: readonly Device[];
  readonly #flag: GpuFlag;
  readonly #env: NodeJS.ProcessEnv;
  readonly #smi: NvidiaSmi;
  readonly #inventory: Inventory;

  /** @throws GpuError if the flag is `auto` and `nvidia-smi` lists no GPU. */
  static async detect(flag: GpuFlag, env: NodeJS.ProcessEnv, clock: Clock): Promise<GpuOffer> {
    const smi = new NvidiaSmi(env, clock);
    const inventory = await smi.inventory();
    if (flag === 'auto' && inventory.cards.length === 0)
      throw new GpuError(
        'unavailable',
        `--gpu auto got no GPU from nvidia-smi: ${inventory.problem}; repair the driver, or name the GPUs, like --gpu 8xH100`,
      );
    return new GpuOffer(flag, env, smi, inventory);
  }

  private constructor(flag: GpuFlag, env: NodeJS.ProcessEnv, smi: NvidiaSmi, inventory: Inventory) {
    this.#flag = flag;
    this.#env = env;
    this.#smi = smi;
    this.#inventory = inventory;
    const usable = usableDevices(inventory, this.#visible);
    this.candidates = flag === 'auto' ? usable : preferModel(usable, flag.model);
  }

  /** The number of devices that are wanted and exist. With `auto` it is that of the first model. */
  get count(): number {
    return this.choose(this.candidates).length;
  }

  /** Chooses among the free candidates. A machine offers one model, so `auto` takes the devices of the first. */
  choose(free: readonly Device[]): readonly Device[] {
    if (this.#flag !== 'auto') return free.slice(0, this.#flag.count);
    return free.filter(({ model }) => model === free[0]?.model);
  }

  /** Returns the model and count to claim and register with, or undefined if there are no devices. */
  describe(devices: readonly Device[]): Gpus | undefined {
    const [first] = devices;
    if (first === undefined) return undefined;
    const { model = 'GPU' } = this.#flag === 'auto' ? first : this.#flag;
    return { model, count: devices.length };
  }

  /** Returns a function that measures the devices, or undefined if `nvidia-smi` does not know them. */
  meterFor(devices: readonly Device[]): (() => Promise<GpuUse>) | undefined {
    if (devices.every(({ card }) => card === undefined)) return undefined;
    return async () => usageOf(devices, await this.#smi.cards());
  }

  /** Returns a line for each way in which the chosen devices differ from what the user may expect. */
  warningsFor(devices: readonly Device[]): readonly string[] {
    return [this.#shortage(), this.#guessedNumbers(devices), this.#ambiguousOrder()].filter(
      (line) => line !== undefined,
    );
  }

  get #visible(): string | undefined {
    return this.#env['CUDA_VISIBLE_DEVICES'];
  }

  #shortage(): string | undefined {
    const found = this.candidates.length;
    const source =
      this.#visible === undefined
        ? 'nvidia-smi lists'
        : `CUDA_VISIBLE_DEVICES="${this.#visible}" allows`;
    if (this.#flag === 'auto') return this.#leftOut(source);
    return found < this.#flag.count
      ? `--gpu names ${this.#flag.count} GPUs, but ${source} ${found} of that model; no more are offered`
      : undefined;
  }

  #leftOut(source: string): string | undefined {
    if (this.count === 0) return `${source} no GPU, so none is offered`;
    return this.count < this.candidates.length
      ? `${source} several models, and one is offered; start a worker for each of the others`
      : undefined;
  }

  #guessedNumbers(devices: readonly Device[]): string | undefined {
    const isUnchecked = this.#visible === undefined && this.#inventory.cards.length === 0;
    return isUnchecked && devices.some(({ index }, position) => index !== position)
      ? `other workers have the first GPUs, and nvidia-smi cannot confirm that there are more (${this.#inventory.problem}); set CUDA_VISIBLE_DEVICES for each worker`
      : undefined;
  }

  #ambiguousOrder(): string | undefined {
    const isNumbered = this.candidates.some(({ name }) => /^\d+$/.test(name));
    const isBusOrder = this.#env['CUDA_DEVICE_ORDER'] === 'PCI_BUS_ID';
    return isNumbered && !isBusOrder && hasMixedModels(this.#inventory)
      ? 'this machine has several GPU models, which CUDA and nvidia-smi may number differently; put UUIDs into CUDA_VISIBLE_DEVICES, or set CUDA_DEVICE_ORDER=PCI_BUS_ID'
      : undefined;
  }
}

/** Returns the devices of the model. The user's name for a model is free, so all devices count if none matches. */
function preferModel(devices: readonly Device[], wanted: string): readonly Device[] {
  const words = wanted.match(/[a-z]+|\d+/gi) ?? [];
  const pattern = new RegExp(`(?<![a-z\\d])${words.join('[^a-z\\d]*')}(?!\\d)`, 'i');
  const matching = devices.filter(({ model = '' }) => pattern.test(model));
  return matching.length > 0 ? matching : devices;
}
