/**
 * The model of one work item that is claimed by its id.
 *
 * ```
 *            add            claim: token         start
 *  (missing) ───▶ waiting ───────────────▶ held ───────▶ held, started
 *                    ▲ └◀── release, time ──┤                │
 *                    └◀─────────────────────┼────────────────┤
 *                                           └──▶ complete, fail: over, for ever
 * ```
 *
 * An item has at most one holder, and each claim has a higher token. A request with a stale token changes nothing, and
 * its response names the current holder.
 */
import type { Operation } from '../history.ts';
import type { Model } from '../model.ts';
import {
  describeGrant,
  type Grant,
  withToken,
  mayHaveExpired,
  type Named,
  hasOutdatedToken,
  earliestExpiry,
  tokenKnown,
} from './grant.ts';

/** The status that each action of the holder leads to. */
const ACTIONS = {
  start: 'started',
  release: 'waiting',
  complete: 'completed',
  fail: 'failed',
} as const;
type Action = keyof typeof ACTIONS;
type Over = 'completed' | 'failed';

export type WorkInput =
  | { readonly kind: 'add' }
  | { readonly kind: 'claim'; readonly node: string; readonly lease_ms: number }
  | { readonly kind: Action; readonly token: number }
  | { readonly kind: 'read' };

export type WorkOutput =
  | { readonly kind: 'added' }
  | { readonly kind: 'exists' }
  | { readonly kind: 'granted'; readonly token: number }
  | { readonly kind: 'done' }
  | ({ readonly kind: 'taken' } & Named)
  | { readonly kind: 'stale'; readonly held: Named | null }
  /** The item has ended, or was already started. The response does not distinguish the two. */
  | { readonly kind: 'illegal' }
  | Seen;

/** The state of the item, as a read or a refusal reports it. */
type Seen =
  | { readonly kind: 'missing' }
  | { readonly kind: 'waiting' }
  | { readonly kind: 'started' }
  | ({ readonly kind: 'held'; readonly started: boolean } & Named)
  | { readonly kind: 'over'; readonly status: Over };

type WorkState =
  | { readonly kind: 'missing' }
  | { readonly kind: 'waiting'; readonly floor: number }
  | {
      readonly kind: 'held';
      readonly grant: Grant;
      readonly floor: number;
      readonly started: boolean;
    }
  | { readonly kind: 'over'; readonly status: Over };
type Held = Extract<WorkState, { readonly kind: 'held' }>;

type WorkOperation = Operation<WorkInput, WorkOutput>;

function applyRule(state: WorkState, operation: WorkOperation): readonly WorkState[] {
  const { input } = operation;
  if (input.kind === 'add') return added(state, outputOf(operation));
  if (input.kind === 'read') return read(state, outputOf(operation));
  if (input.kind === 'claim') return claimed(state, input, operation);
  return applyAction(state, input, outputOf(operation));
}

function added(state: WorkState, output: WorkOutput | undefined): readonly WorkState[] {
  if (state.kind !== 'missing') return output?.kind === 'added' ? [] : [state];
  return output?.kind === 'exists' ? [] : [{ kind: 'waiting', floor: 0 }];
}

function claimed(
  state: WorkState,
  { node, lease_ms }: Extract<WorkInput, { readonly kind: 'claim' }>,
  operation: WorkOperation,
): readonly WorkState[] {
  const output = outputOf(operation);
  if (output?.kind === 'taken') return state.kind === 'held' ? seenHeld(state, output) : [];
  if (output !== undefined && output.kind !== 'granted') return observed(state, output);
  if (state.kind !== 'waiting') return output === undefined ? [state] : [];
  const token = output?.token ?? null;
  if (token !== null && token <= state.floor) return [];
  const grant = { holder: node, token, until: earliestExpiry(operation, lease_ms) };
  return [{ kind: 'held', grant, floor: state.floor, started: false }];
}

function applyAction(
  state: WorkState,
  { kind, token }: { readonly kind: Action; readonly token: number },
  output: WorkOutput | undefined,
): readonly WorkState[] {
  const grant = state.kind === 'held' ? withToken(state.grant, token, state.floor) : undefined;
  const own = grant && state.kind === 'held' ? { ...state, grant } : undefined;
  const led = own === undefined ? undefined : leadsTo(own, kind);
  if (output === undefined) return led === undefined ? [state] : [led, state];
  if (output.kind === 'done') return led === undefined ? [] : [led];
  if (kind === 'start' && own?.started === true)
    return output.kind === 'started' || output.kind === 'illegal' ? [own] : [];
  if (output.kind !== 'stale') return observed(state, output);
  if (output.held === null) return state.kind === 'waiting' ? [state] : [];
  return state.kind === 'held' && output.held.token !== token ? seenHeld(state, output.held) : [];
}

/** Returns the state after the holder's action, or undefined if the action is not allowed. */
function leadsTo({ grant, floor, ...rest }: Held, action: Action): WorkState | undefined {
  const status = ACTIONS[action];
  if (status === 'started')
    return rest.started ? undefined : { ...rest, grant, floor, started: true };
  if (status === 'waiting') return { kind: 'waiting', floor: tokenKnown(grant, floor) };
  return { kind: 'over', status };
}

function read(state: WorkState, output: WorkOutput | undefined): readonly WorkState[] {
  return output === undefined ? [state] : observed(state, output);
}

function observed(state: WorkState, output: WorkOutput): readonly WorkState[] {
  if (output.kind === 'illegal') return state.kind === 'over' ? [state] : [];
  if (output.kind !== state.kind) return [];
  if (output.kind === 'over' && state.kind === 'over')
    return output.status === state.status ? [state] : [];
  if (output.kind === 'held' && state.kind === 'held')
    return output.started === state.started ? seenHeld(state, output) : [];
  return [state];
}

function seenHeld(state: Held, { holder, token }: Named): readonly WorkState[] {
  if (state.grant.holder !== holder) return [];
  const grant = withToken(state.grant, token, state.floor);
  return grant === undefined ? [] : [{ ...state, grant }];
}

function outputOf({ answer }: WorkOperation): WorkOutput | undefined {
  return answer.kind === 'answered' ? answer.output : undefined;
}

/** Returns the state, plus the state after expiry if the lease may have ended. */
function withExpiry(state: WorkState, operation: WorkOperation): readonly WorkState[] {
  if (state.kind !== 'held' || !mayHaveExpired(state.grant, operation)) return [state];
  return [state, { kind: 'waiting', floor: tokenKnown(state.grant, state.floor) }];
}

export const WORK: Model<WorkState, WorkInput, WorkOutput> = {
  initial: { kind: 'missing' },
  step: (state, operation) =>
    withExpiry(state, operation).flatMap((standing) => applyRule(standing, operation)),
  isLost: (state, { answer }) => {
    if (answer.kind === 'open' || !('floor' in state)) return false;
    const { floor } = state;
    return hasOutdatedToken(
      answer.output,
      state.kind === 'held' ? tokenKnown(state.grant, floor) : floor,
    );
  },
  onlyLooked: ({ answer }) =>
    answer.kind === 'answered' && !['added', 'granted', 'done'].includes(answer.output.kind),
  describe: (state) => {
    if (state.kind === 'waiting') return `waiting, tokens above ${state.floor}`;
    if (state.kind === 'over') return state.status;
    if (state.kind === 'missing') return 'missing';
    const { grant, floor, started } = state;
    return `${started ? 'started, ' : ''}${describeGrant(grant)}, tokens above ${floor}`;
  },
  tell: (input) => {
    if (input.kind === 'claim') return `claim by ${input.node}`;
    return 'token' in input ? `${input.kind} with ${input.token}` : input.kind;
  },
  hear: (output) => {
    const { kind, ...rest } = output;
    const words = Object.entries(rest).map(([name, value]) => `${name} ${JSON.stringify(value)}`);
    return [kind, ...words].join(' ');
  },
};
