/**
 * A no-op subscription for a connection that only proposes (`after=none`). It sends no entries and does not join the
 * hub. It keeps the group loaded for further proposals.
 */
import type { Group } from '../../protocols/group/group.ts';
import type { Subscription } from './subscription.ts';

/** The interface that a connection uses for both real and no-op subscriptions. */
export type SubscriptionHandle = Pick<
  Subscription,
  'covered' | 'start' | 'progress' | 'pump' | 'stop'
>;

export class NullSubscription implements SubscriptionHandle {
  readonly #group: Group;
  #letGo: () => void = () => undefined;

  constructor(group: Group) {
    this.#group = group;
  }

  /** The applied index, because a connection without a subscription cannot fall behind. */
  get covered(): number {
    return this.#group.machine.position.index;
  }

  start(): void {
    // A listener keeps the group loaded.
    this.#letGo = this.#group.onApplied(() => undefined);
  }

  progress(): void {
    // There is no progress to report.
  }

  pump(): void {
    // There is nothing to send.
  }

  stop(): Promise<void> {
    this.#letGo();
    return Promise.resolve();
  }
}
