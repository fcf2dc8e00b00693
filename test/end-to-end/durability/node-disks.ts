/** A disk for each node of a cluster, and a power cut of all of them at once. */
import { mkdir, rm, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import type { ClusterProcesses } from '../../support/processes/cluster-processes.ts';
import { planCluster } from '../../support/processes/fixtures.ts';
import { Ext4Image } from './ext4-image.ts';

/** Large enough for a LevelDB with its log, and quick to copy. */
const DISK_MEBIBYTES = 64;

interface OnDisks {
  readonly cluster: ClusterProcesses;
  readonly disks: Map<string, Ext4Image>;
}

export async function startOnDisks(...ids: readonly string[]): Promise<OnDisks> {
  const cluster = await planCluster(ids);
  const disks = new Map<string, Ext4Image>();
  for (const id of ids) {
    const disk = await Ext4Image.create(DISK_MEBIBYTES);
    await mkdir(join(disk.directory, 'data'));
    await symlink(join(disk.directory, 'data'), cluster.directory(id));
    disks.set(id, disk);
  }
  await cluster.startAll();
  return { cluster, disks };
}

/** Freezes all nodes, copies their disks and kills them. They will start again on the copies. */
export async function cutPower({ cluster, disks }: OnDisks): Promise<void> {
  await Promise.all(cluster.nodes.map((node) => node.freeze()));
  for (const [id, disk] of disks) {
    const copy = await disk.powerCut();
    disks.set(id, copy);
    await cluster.kill(id);
    await disk.remove();
    // After a reboot, the pid in this file would mean nothing.
    await rm(join(copy.directory, 'data', 'node.json'), { force: true });
    await rm(cluster.directory(id));
    await symlink(join(copy.directory, 'data'), cluster.directory(id));
  }
}
