/**
 * Follows all job groups in one subscription. The position is one flat object that only nodes interpret. Each frame
 * carries a patch for it, and a new connection sends it as its first message.
 */
import { checkOptions } from '../connection/checks.ts';
import type { QuorateError } from '../connection/errors.ts';
import { type Batches, createFeed, type Feed, type Tracker } from '../connection/feed.ts';
import {
  type Cursor,
  followStream,
  RECONNECT_OPTIONS,
  type ReconnectOptions,
  type StreamParts,
} from '../connection/reconnect.ts';
import { formatQuery } from '../connection/retrying-call.ts';
import type { Message } from '../connection/stream.ts';
import { ENTRY_FILTER, type EntryFilter, streamFilterQuery } from '../calls/entry-filter.ts';
import type { LogEntry, OpenFact } from '../calls/types.ts';
import { WHOLE_ENTRIES } from '../calls/whole-entry.ts';

export const JOB_GROUPS = 'job/*';

/** A position in all job groups. Store it as JSON, and pass it as `after`. */
export type JobGroupsPosition = Readonly<Record<string, number | string>>;

export type JobGroupEntry = LogEntry<OpenFact> & {
  /** The name of the group, such as `job/7`. */
  readonly group: string;
  /** Distinguishes the group from earlier groups with the same name. */
  readonly incarnation: number;
};

export interface GroupEnd {
  /** May be absent if the log is gone. */
  readonly group?: string | undefined;
  readonly incarnation: number;
  /** With `sealed`, you have had all its entries. Otherwise its log is gone, with any that you had not got. */
  readonly reason: 'sealed' | 'destroyed' | 'deleted';
}

/** A promise that a callback returns is awaited. */
export interface JobGroupsOptions extends EntryFilter, ReconnectOptions {
  readonly group: typeof JOB_GROUPS;
  /** A stored position, or 0 for all kept groups from their start. The default, `head`, yields only new entries. */
  readonly after?: JobGroupsPosition | 0 | 'head' | undefined;
  /** Called when the position has moved and you have handled every entry up to it. */
  readonly onPosition?: ((position: JobGroupsPosition) => unknown) | undefined;
  /** Called once, when you have handled all that the groups had when the subscription began. */
  readonly onCaughtUp?: ((position: JobGroupsPosition) => unknown) | undefined;
  /** Called after the last entry of a group. The subscription goes on. */
  readonly onGroupEnd?: ((end: GroupEnd) => unknown) | undefined;
}

const OPTIONS = [
  'group',
  'after',
  'onPosition',
  'onCaughtUp',
  'onGroupEnd',
  ...ENTRY_FILTER,
  ...RECONNECT_OPTIONS,
] satisfies (keyof JobGroupsOptions)[];

/** The entries of all job groups. Those of one group are in order. */
export type JobGroupsSubscription = Feed<JobGroupEntry, JobGroupsPosition>;

/** A null deletes a member of the position. */
type Patch = Readonly<Record<string, number | string | null>>;

interface Frame extends Message {
  readonly items?: readonly JobGroupEntry[];
  readonly position?: Patch;
}

interface GroupsStep {
  readonly item?: JobGroupEntry;
  readonly patch: Patch;
  /** The frame that this step completes. */
  readonly frame?: Frame;
}

export function followJobGroups(
  parts: StreamParts,
  options: JobGroupsOptions,
): JobGroupsSubscription {
  const tracker = new GroupsTracker(options);
  const query = streamFilterQuery(options, parts.environment.clock.now());
  async function* batches(): Batches<GroupsStep> {
    checkOptions(options, OPTIONS);
    yield* followStream(parts, new GroupsCursor(query, options.after, tracker), options);
  }
  return createFeed(batches(), tracker);
}

class GroupsCursor implements Cursor<GroupsStep> {
  readonly #query: ReturnType<typeof streamFilterQuery>;
  readonly #after: JobGroupsOptions['after'];
  /** A stream reconnects only after the caller has taken every step, so the caller's position is the cursor. */
  readonly #tracker: GroupsTracker;
  #hasBegun = false;

  constructor(
    query: ReturnType<typeof streamFilterQuery>,
    after: JobGroupsOptions['after'],
    tracker: GroupsTracker,
  ) {
    this.#query = query;
    this.#after = after;
    this.#tracker = tracker;
  }

  resume() {
    const { position } = this.#tracker;
    const after = position === undefined ? (this.#after as 0 | 'head' | undefined) : 'position';
    return {
      path: `/v1/stream${formatQuery({ ...this.#query, group: JOB_GROUPS, after })}`,
      headers: WHOLE_ENTRIES,
      firstMessage: position && JSON.stringify({ kind: 'resume', position }),
    };
  }

  take(frame: Frame): readonly GroupsStep[] {
    this.#hasBegun ||= frame.kind === 'groups_subscribed';
    return this.#hasBegun ? stepsOf(frame) : [];
  }

  /** An older node takes the pattern for the name of a group, and rejects `after=position`. */
  missingFeature({ code, detail, faults }: QuorateError): string | undefined {
    const isName = code === 'unknown-group' && detail.includes(`no group ${JOB_GROUPS}`);
    const rejectsPosition = faults.some(({ value }) => value === 'position');
    return isName || rejectsPosition ? `group=${JOB_GROUPS}` : undefined;
  }
}

function stepsOf(frame: Frame): readonly GroupsStep[] {
  const { items = [], position: patch = {} } = frame;
  const entries = items.map((item) => ({ item, patch: { [item.incarnation]: item.index } }));
  return [...entries, { patch, frame }];
}

class GroupsTracker implements Tracker<GroupsStep, JobGroupsPosition> {
  readonly #options: JobGroupsOptions;
  #onCaughtUp: JobGroupsOptions['onCaughtUp'];
  #members: Map<string, number | string> | undefined;
  /** Built on demand, because a position can have thousands of members. */
  #copy: JobGroupsPosition | undefined;
  #reported: JobGroupsPosition | undefined;

  constructor(options: JobGroupsOptions) {
    const { after, onCaughtUp } = options;
    this.#options = options;
    this.#onCaughtUp = onCaughtUp;
    this.#members = typeof after === 'object' ? new Map(Object.entries(after)) : undefined;
  }

  get position(): JobGroupsPosition | undefined {
    return this.#members && (this.#copy ??= Object.fromEntries(this.#members));
  }

  taken({ patch }: GroupsStep): void {
    const members = (this.#members ??= new Map());
    for (const [name, value] of Object.entries(patch)) {
      if (value === null) members.delete(name);
      else members.set(name, value);
      this.#copy = undefined;
    }
  }

  async handled({ frame }: GroupsStep): Promise<void> {
    if (frame === undefined) return;
    if (frame.kind === 'group_ended') await this.#reportEnd(frame as Frame & GroupEnd);
    await this.#reportPosition();
    if (frame.kind === 'groups_caught_up') await this.#reportCaughtUp();
  }

  #reportEnd({ group, incarnation, reason }: GroupEnd): unknown {
    return this.#options.onGroupEnd?.({ group, incarnation, reason });
  }

  #reportPosition(): unknown {
    const { onPosition } = this.#options;
    if (onPosition === undefined || this.position === this.#reported) return undefined;
    this.#reported = this.position;
    return onPosition(this.position as JobGroupsPosition);
  }

  #reportCaughtUp(): unknown {
    const onCaughtUp = this.#onCaughtUp;
    this.#onCaughtUp = undefined;
    return onCaughtUp?.(this.position as JobGroupsPosition);
  }
}
