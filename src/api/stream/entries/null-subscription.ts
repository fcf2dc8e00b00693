/**
 * A no-op subscription for a connection that only proposes (`after=none`). It sends no entries and does not join the
 * hub. It keeps the group loaded for further proposals.
 */
import type { Group } from '../../../protocols/group/group.ts';
import type { Problem } from '../../wire/problem.ts';
import type { FrameSender } from '../wire/frame-sender.ts';
import type { JobsPosition } from '../wire/job-frames.ts';
import type { Subscription } from './subscription.ts';

/** The interface through which a connection drives every kind of subscription. */
export interface SubscriptionHandle extends Pick<
  Subscription,
  'start' | 'progress' | 'pump' | 'stop'
> {
  /** The index after which the client should resume, if its position is one index. */
  readonly covered: number | undefined;
  /** Whether the client has yet to be sent something that the group has applied. */
  readonly isBehind?: boolean;
  /** Starts at the position of a `resume` message. Returns false if no such message is expected. */
  resume?(position: JobsPosition): boolean;
}

/** Creates a subscription of another kind than the entries of one group. */
export type HandleFactory = (client: {
  readonly outlet: FrameSender;
  readonly onRefused: (found: Problem) => void;
  readonly onError: (error: unknown) => void;
}) => SubscriptionHandle;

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
