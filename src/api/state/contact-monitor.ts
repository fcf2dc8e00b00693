/**
 * Runs the quorum contact checks on one timer. `main` is always checked, and other groups while a client waits on them.
 */
import type { Clock } from '../../base/time.ts';
import {
  CHECK_MS,
  type CheckedGroup,
  type Contact,
  GroupContact,
  ALWAYS_IN_CONTACT,
} from './group-contact.ts';

export class ContactMonitor {
  readonly #main: CheckedGroup;
  readonly #clock: Clock;
  readonly #byGroup = new WeakMap<CheckedGroup, GroupContact>();
  /** The contacts to check. There is at most one per loaded group. */
  readonly #inUse = new Set<GroupContact>();
  #cancelCheck: () => void = () => undefined;

  constructor(main: CheckedGroup, clock: Clock) {
    this.#main = main;
    this.#clock = clock;
  }

  of(group: CheckedGroup): Contact {
    return isReplicated(group) ? this.#contactOf(group) : ALWAYS_IN_CONTACT;
  }

  start(): void {
    if (isReplicated(this.#main)) this.#checkLater();
  }

  stop(): void {
    this.#cancelCheck();
  }

  #contactOf(group: CheckedGroup): GroupContact {
    const contact =
      this.#byGroup.get(group) ??
      new GroupContact({ group, clock: this.#clock, onUse: (used) => this.#inUse.add(used) });
    this.#byGroup.set(group, contact);
    return contact;
  }

  #checkLater(): void {
    this.#cancelCheck = this.#clock.after(CHECK_MS, () => {
      this.#checkLater();
      this.#checkAll();
    });
  }

  #checkAll(): void {
    const main = this.#contactOf(this.#main);
    main.check(false);
    this.#inUse.delete(main);
    for (const contact of this.#inUse) {
      contact.check(main.isInDoubt);
      if (!contact.isNeeded) this.#inUse.delete(contact);
    }
  }
}

function isReplicated(group: CheckedGroup): boolean {
  return group.status().engine !== 'solo';
}
