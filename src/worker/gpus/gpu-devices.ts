/** Determines the devices that a worker may use, from `CUDA_VISIBLE_DEVICES` and the inventory of `nvidia-smi`. */
import { parseList } from '../../base/quantities.ts';
import type { GpuUse } from '../../node/services/host-load.ts';
import type { Card, Inventory, MigDevice } from './nvidia-smi.ts';

/** The most GPUs that a claim can offer. */
export const DEVICES_MAX = 1024;

/** The identifiers by which the workers of a machine recognise a device. At least one field is set. */
export interface DeviceId {
  readonly index?: number | undefined;
  /** A complete UUID ends with a slash, and that of a MIG device follows its card's: `GPU-…/MIG-…/`. */
  readonly uuid?: string | undefined;
}

export interface Device extends DeviceId {
  /** The entry of `CUDA_VISIBLE_DEVICES` that selects the device. */
  readonly name: string;
  readonly model?: string;
  readonly card?: Card;
}

/**
 * Reports whether two devices share hardware. UUIDs decide if both are known, because a job of Slurm or a container
 * numbers its GPUs from 0.
 */
export function overlaps(one: DeviceId, other: DeviceId): boolean {
  if (one.uuid !== undefined && other.uuid !== undefined)
    return one.uuid.includes(other.uuid) || other.uuid.includes(one.uuid);
  return one.index === other.index;
}

/**
 * Returns the devices in the order in which they are handed out. If neither the variable nor the inventory limits
 * them, they are the numbers from 0.
 * @param visible the value of `CUDA_VISIBLE_DEVICES`
 */
export function usableDevices(
  inventory: Inventory,
  visible: string | undefined,
): readonly Device[] {
  if (visible !== undefined) return visibleDevices(inventory, parseList(visible));
  if (inventory.cards.length > 0) return allDevices(inventory);
  return Array.from({ length: DEVICES_MAX }, (_none, index) => ({ name: String(index), index }));
}

/** CUDA numbers the fastest card first and `nvidia-smi` follows the PCI bus, so the two agree only on equal cards. */
export function hasMixedModels({ cards }: Inventory): boolean {
  return new Set(cards.map(({ model }) => model)).size > 1;
}

function allDevices(inventory: Inventory): readonly Device[] {
  const needsUuids = hasMixedModels(inventory) || inventory.migDevices.length > 0;
  const largestFirst = inventory.cards.toSorted((one, other) =>
    one.model === other.model ? 0 : other.totalMib - one.totalMib || 0,
  );
  return largestFirst.flatMap((card) => {
    const parts = migDevicesOf(card, inventory);
    return parts.length > 0 ? parts : [deviceOf(card, needsUuids ? card.uuid : String(card.index))];
  });
}

function deviceOf(card: Card, name: string): Device {
  return { name, index: card.index, uuid: `${card.uuid}/`, model: card.model, card };
}

/** The model begins with the profile, so that an item that requires the whole card does not match it. */
function migDevicesOf(card: Card, { migDevices }: Inventory): readonly Device[] {
  const toDevice = ({ uuid, profile }: MigDevice): Device => ({
    name: uuid,
    index: card.index,
    uuid: `${card.uuid}/${uuid}/`,
    model: `MIG ${profile} ${card.model}`,
    card,
  });
  return migDevices.filter(({ cardUuid }) => cardUuid === card.uuid).map(toDevice);
}

/** Like CUDA, this ignores the first invalid entry, such as `-1`, and all entries after it. */
function visibleDevices(inventory: Inventory, names: readonly string[]): readonly Device[] {
  const devices: Device[] = [];
  for (const name of names.slice(0, DEVICES_MAX)) {
    const device = findDevice(inventory, name);
    if (device === undefined) break;
    if (!devices.some((earlier) => overlaps(earlier, device))) devices.push(device);
  }
  return devices;
}

function findDevice(inventory: Inventory, name: string): Device | undefined {
  if (name.startsWith('MIG-')) return findMigDevice(inventory, name);
  if (inventory.cards.length === 0) return unlistedDevice(name);
  const card = findCard(inventory, name);
  return card && deviceOf(card, name);
}

/** A UUID may be abbreviated as long as it is unique. */
function findCard({ cards }: Inventory, name: string): Card | undefined {
  const exact = cards.find(({ index, uuid }) => name === String(index) || name === uuid);
  const abbreviated = cards.filter(({ uuid }) => uuid.startsWith(name));
  return exact ?? (abbreviated.length === 1 ? abbreviated[0] : undefined);
}

function findMigDevice(inventory: Inventory, name: string): Device {
  const listed = inventory.cards.flatMap((card) => migDevicesOf(card, inventory));
  return listed.find((device) => device.name === name) ?? { name, uuid: `${name}/` };
}

function unlistedDevice(name: string): Device | undefined {
  if (/^\d+$/.test(name)) return { name, index: Number(name) };
  return name.startsWith('GPU-') ? { name, uuid: name } : undefined;
}

/** Returns the mean usage of the cards that hold the devices. Cards that report no value are left out. */
export function usageOf(devices: readonly Device[], cards: readonly Card[]): GpuUse {
  const own = cards.filter(({ uuid }) => devices.some(({ card }) => card?.uuid === uuid));
  const busy = own.map(({ busyPercent }) => busyPercent / 100).filter(Number.isFinite);
  const sized = own.filter(({ usedMib, totalMib }) => Number.isFinite(usedMib / totalMib));
  return {
    busy: sum(busy) / busy.length,
    memory: sum(sized.map(({ usedMib }) => usedMib)) / sum(sized.map(({ totalMib }) => totalMib)),
  };
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((all, one) => all + one, 0);
}
