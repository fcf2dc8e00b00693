/** The power fails in the middle of everything, and comes back. */
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { random } from '../../seed.ts';
import { Ext4Image } from './ext4-image.ts';
import { auditNode, type Breaches, Ledger } from '../../support/processes/ledger.ts';
import { startNode } from '../../support/processes/fixtures.ts';
import { Load } from '../../support/processes/load.ts';
import type { NodeOptions, NodeProcess } from '../../support/processes/node-process.ts';

/** Room for a LevelDB with its log, and quick to copy. */
const DISK_MEBIBYTES = 64;
/** A cut comes after any number of answers up to this. */
const ANSWERS_MAX = 400;

export class PoweredNode {
  readonly #disk: Ext4Image;
  readonly #node: NodeProcess;
  readonly #ledger = new Ledger();
  readonly #program: string | undefined;

  private constructor(disk: Ext4Image, node: NodeProcess, program: string | undefined) {
    this.#disk = disk;
    this.#node = node;
    this.#program = program;
  }

  /** A node on a disk of its own. `program`: the build to run, if not this one. */
  static async start(program?: string): Promise<PoweredNode> {
    const disk = await Ext4Image.create(DISK_MEBIBYTES);
    const node = await startNode(onDisk(disk, program));
    // The node has started long ago when the power fails; only what it does from now on is in question.
    await disk.sync();
    return new PoweredNode(disk, node, program);
  }

  /** One round: load, a cut at a moment nobody chose, and what a node on the disk after the cut breaks. */
  async cutUnderLoad(): Promise<Breaches & { readonly promised: number }> {
    const load = await Load.start(this.#node.url, { ledger: this.#ledger, http: 4, pipelined: 16 });
    await load.reaches(1 + Math.floor(random() * ANSWERS_MAX));
    await this.#node.freeze();
    const after = await this.#disk.powerCut();
    // Every answer that left before the node stood still has arrived by now.
    const promised = this.#ledger.upToNow();
    this.#node.thaw();
    await load.stop();
    return { ...(await this.#examined(after, promised)), promised: promised.acknowledged.length };
  }

  async remove(): Promise<void> {
    await this.#node.kill();
    await this.#disk.remove();
  }

  async #examined(disk: Ext4Image, promised: Ledger): Promise<Breaches> {
    // On a machine whose power failed nobody serves the directory any more; here the original still runs.
    await rm(join(disk.directory, 'data', 'node.json'), { force: true });
    const node = await startNode(onDisk(disk, this.#program));
    const breaches = await auditNode(node.url, promised);
    await node.kill();
    await disk.remove();
    return breaches;
  }
}

function onDisk({ directory }: Ext4Image, program: string | undefined): NodeOptions {
  const data = { directory: join(directory, 'data') };
  return program === undefined ? data : { ...data, program };
}
