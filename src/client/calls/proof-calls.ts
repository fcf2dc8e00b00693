/** Calls for signed checkpoints and proofs. Each reads the log of `main`, or that of `group`. */
import type { ConsistencyProof } from '../../api/responses/tlog.ts';
import { type Calls, path, type ReadOptions } from './calls.ts';
import { checkOptions } from '../connection/checks.ts';

interface OfGroup {
  /** A group, such as `job/7`, or `job/7@41` for one incarnation. Default: `main`. */
  readonly group?: string | undefined;
}

interface TileName extends OfGroup {
  readonly level: number | 'entries';
  readonly index: number;
  /** The number of hashes. Default: 256, a full tile. */
  readonly width?: number | undefined;
}

interface TreeSizes extends OfGroup {
  readonly from: number;
  readonly to: number;
}

const FULL_WIDTH = 256;

export class ProofCalls {
  readonly #calls: Calls;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /** Returns a signed checkpoint that covers every acknowledged entry. Keep it outside the cluster. */
  async checkpoint(log: OfGroup = {}, options?: ReadOptions): Promise<string> {
    checkOptions(log, ['group']);
    return this.#text(`${prefixOf(log)}/checkpoint`, withLinearizable(options));
  }

  /** Returns an entry with its proof and a checkpoint, as the text that `quorate log check-proof` reads. */
  async prove(index: number, log: OfGroup = {}, options?: ReadOptions): Promise<string> {
    checkOptions(log, ['group']);
    return this.#text(`${prefixOf(log)}/proof/${index}`, withLinearizable(options));
  }

  /** Returns the proof that the tree of size `to` continues the tree of size `from`. */
  async consistency(sizes: TreeSizes, options?: ReadOptions): Promise<ConsistencyProof> {
    checkOptions(sizes, ['from', 'to', 'group']);
    const { from, to } = sizes;
    return this.#calls.read(`${prefixOf(sizes)}/consistency`, options, { from, to });
  }

  /** Returns a tile or an entry bundle of C2SP tlog-tiles. */
  async tile(tile: TileName, options?: ReadOptions): Promise<Uint8Array> {
    checkOptions(tile, ['level', 'index', 'width', 'group']);
    return this.#calls.bytes(`${prefixOf(tile)}/tile/${tilePath(tile)}`, options);
  }

  /** Returns the public key with which the node in use signs. */
  async publicKey(options?: ReadOptions): Promise<string> {
    return (await this.#text('/v1/tlog/key', options)).trim();
  }

  async #text(url: string, options: ReadOptions | undefined): Promise<string> {
    return (await this.#calls.bytes(url, options)).toString();
  }
}

function withLinearizable(options: ReadOptions = {}): ReadOptions {
  return { ...options, consistency: options.consistency ?? 'linearizable' };
}

function prefixOf({ group = 'main' }: OfGroup): string {
  return group === 'main' ? '/v1/tlog' : path`/v1/groups/${group}/tlog`;
}

/** Writes the index in groups of three digits: tile 1 234 of level 0 is `0/x001/234`. */
function tilePath({ level, index, width = FULL_WIDTH }: TileName): string {
  const digits = String(index);
  const padded = digits.padStart(3 * Math.ceil(digits.length / 3), '0');
  const suffix = width === FULL_WIDTH ? '' : `.p/${width}`;
  return `${level}/${padded.replaceAll(/\d{3}(?!$)/g, 'x$&/')}${suffix}`;
}
