/**
 * Deletes the keys of groups that have ended. The leader of `main` looks at one page of heads in each round.
 *
 * A lagging node may still hold such a group to be live, and must not found it again. Each deletion therefore writes
 * the leader's index in `main` to the key `swept`. A node that finds no head draws a conclusion only after it has
 * applied `main` up to that index, and founds the group only while `swept` is unchanged.
 */
import type { GroupId } from '../../log/format/group.ts';
import { liveGroup } from '../../projections/groups/group-table.ts';
import type { StateMachine } from '../../projections/state-machine/state-machine.ts';
import { type Condition, type EtcdStore, type Operation, withPrefix } from './etcd-store.ts';
import { groupNamed, type Keys } from './layout.ts';

const PAGE_HEADS = 1_000;
/** A transaction has at most 128 operations by default, and a group needs two. */
const GROUPS_PER_TRANSACTION = 60;

export type MainMachine = Pick<StateMachine, 'tables' | 'position' | 'momentAt'>;

export interface SweeperOptions {
  readonly store: EtcdStore;
  readonly keys: Keys;
}

export interface Swept {
  readonly index: number;
  /** Holds until the next deletion. */
  readonly unchanged: Condition;
}

export class Sweeper {
  readonly #options: SweeperOptions;
  /** The key at which the next page begins. */
  #from: string;

  constructor(options: SweeperOptions) {
    this.#options = options;
    this.#from = options.keys.heads;
  }

  async swept(): Promise<Swept> {
    const { store, keys } = this.#options;
    const key = keys.swept;
    const [found] = await store.range({ key });
    if (found === undefined) return { index: 0, unchanged: { kind: 'absent', key } };
    const { value } = found;
    return {
      index: Number(Buffer.from(value).toString()),
      unchanged: { kind: 'value', key, value },
    };
  }

  async sweep(main: MainMachine): Promise<void> {
    const { store, keys } = this.#options;
    const page = await store.range({
      ...withPrefix(keys.heads),
      key: this.#from,
      limit: PAGE_HEADS,
    });
    this.#from = page[PAGE_HEADS - 1]?.key ?? keys.heads;
    const names = page.map(({ key }) => key.slice(keys.heads.length));
    const ended = names.filter((name) => hasEnded(main, groupNamed(name)));
    while (ended.length > 0) await this.#delete(ended.splice(0, GROUPS_PER_TRANSACTION), main);
  }

  async #delete(names: readonly string[], main: MainMachine): Promise<void> {
    const { store, keys } = this.#options;
    const { index, unchanged } = await this.swept();
    const value = Buffer.from(String(Math.max(index, main.position.index)));
    const deletions = names.flatMap((name): Operation[] => [
      { kind: 'delete', key: keys.head(name) },
      { kind: 'delete', ...keys.blocksFrom(name, 0) },
    ]);
    const success = [...deletions, { kind: 'put', key: keys.swept, value } as const];
    await store.txn({ conditions: [unchanged], success, failure: [] });
  }
}

export function isLive({ tables }: MainMachine, { id, incarnation }: GroupId): boolean {
  return liveGroup(tables, id)?.incarnation === incarnation;
}

/** A group whose creation `main` has not applied yet has not ended. */
function hasEnded(main: MainMachine, group: GroupId): boolean {
  return (
    group.incarnation > 0 && group.incarnation <= main.momentAt(0).token && !isLive(main, group)
  );
}
