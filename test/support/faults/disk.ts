/** A small file system that a test can fill, empty, grow or make read-only. */
import { spawnSync } from 'node:child_process';
import { mkdir, rm, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import { tool } from '../processes/tool.ts';

const BALLAST = 'ballast';

export class SmallDisk {
  readonly directory: string;

  private constructor(directory: string) {
    this.directory = directory;
  }

  /** Mounts a tmpfs at `directory`, which must not exist yet. */
  static async create(directory: string, mebibytes: number): Promise<SmallDisk> {
    await mkdir(directory);
    await tool('mount', '-t', 'tmpfs', '-o', `size=${mebibytes}M`, 'tmpfs', directory);
    return new SmallDisk(directory);
  }

  /** Fills the disk until only `leaving` bytes are free. */
  async fill(leaving = 0): Promise<void> {
    await this.empty();
    const bytes = (await this.free()) - leaving;
    if (bytes > 0) await tool('fallocate', '-l', String(bytes), join(this.directory, BALLAST));
  }

  /** Frees the space that `fill` took. */
  async empty(): Promise<void> {
    await rm(join(this.directory, BALLAST), { force: true });
  }

  /** Returns the free space in bytes. */
  async free(): Promise<number> {
    const { bavail, bsize } = await statfs(this.directory);
    return bavail * bsize;
  }

  async grow(mebibytes: number): Promise<void> {
    await tool('mount', '-o', `remount,size=${mebibytes}M`, this.directory);
  }

  async makeReadOnly(): Promise<void> {
    await tool('mount', '-o', 'remount,ro', this.directory);
  }

  async makeWritable(): Promise<void> {
    await tool('mount', '-o', 'remount,rw', this.directory);
  }

  /** Unmounts the disk. All files on it must be closed. */
  async remove(): Promise<void> {
    await tool('umount', this.directory);
    await rm(this.directory, { recursive: true });
  }

  /** Unmounts synchronously, for exit handlers. Open files stay usable until they are closed. */
  abandon(): void {
    spawnSync('umount', ['--lazy', this.directory], { stdio: 'ignore' });
  }
}
