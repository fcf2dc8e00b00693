/**
 * The state machine of one group. It applies committed entries in order, with the same pure rules on every node, and
 * holds the resulting state.
 *
 * ```
 *               ┌ recognised as a retry ────────▶ replayed / expired
 *  entry ──────▶┼ unknown at the rules in force ▶ skipped
 *               └ decide ┬ facts, folded at once ▶ applied
 *                        ├ refusal ─ rollback ───▶ refused
 *                        └ throw ─── rollback ───▶ refused: rule-fault, and an alarm      (I11)
 * ```
 *
 * The encoded outcome is appended to the outcome chain, and the replaced rows to the undo ring. The state machine does
 * not depend on a clock, a disk or the number of nodes.
 */
import type { Command, Entry } from '../../log/format/command.ts';
import { LogError } from '../../log/format/log-error.ts';
import { assert } from '../../base/assert.ts';
import { EntryRuleContext } from './entry-rule-context.ts';
import { isNewHistory, tokenOffset } from './histories.ts';
import { type ChainState, type FinishedPage, OutcomeChain } from './outcome-chain.ts';
import { foldOf, RULES, RULES_VERSION, rulesInForce, type RulesRow } from './rules.ts';
import { type Fact, type Outcome, refuse, type Refusal } from './outcome.ts';
import {
  type CommandRule,
  type Decision,
  type Due,
  type Duty,
  type Fold,
  type Moment,
  NOTHING_DUE,
  type Projection,
  type QueryMoment,
  type ReadonlyTables,
} from './projection.ts';
import { recognise, remember } from './sessions.ts';
import { decodeOutcome, encodeOutcome } from './stored-outcome.ts';
import type { Table } from '../tables/table.ts';
import { NO_TERM, nextTerm, type TermStart } from './term-start.ts';
import { Tables } from './tables.ts';
import { epochOf, tokenOf } from './token.ts';
import { type Change, UndoRing, type UndoLimits, undoBytesOf } from '../tables/undo-ring.ts';

export interface StateMachineOptions {
  readonly projections: readonly Projection[];
  readonly epoch?: number;
  readonly undo?: UndoLimits;
  /** If false, outcome pages are only hashed. They cannot be stored, and recent outcomes cannot be looked up. */
  readonly keepsPages?: boolean;
  /** The newest rules version that this state machine supports. Upgrade tests override it. */
  readonly rules?: number;
}

/** An entry with its outcome and its row changes. */
export interface AppliedEntry {
  readonly entry: Entry;
  readonly outcome: Outcome;
  readonly outcomeBytes: Uint8Array;
  readonly changes: readonly Change[];
  /** The outcome page that this entry completed, if any. The caller stores it. */
  readonly page: FinishedPage | undefined;
}

/**
 * Thrown if the log uses a rules version that this build does not support. The node exits and leaves its store
 * unchanged.
 */
export class UpgradeRequiredError extends LogError {
  constructor({ version, raised_index, build }: RulesRow, known: number) {
    const needed = build === null ? 'a newer build' : `Quorate ${build} or newer`;
    super(
      'newer-format',
      `this node is too old for its cluster: entry ${raised_index} put rules version ${version} in force, ` +
        `and this build knows versions up to ${known}; install ${needed} and start the node again`,
    );
  }
}

/** The position of the state machine in the log. Every snapshot includes it. */
export interface Position {
  readonly index: number;
  readonly term: number;
  readonly at: number;
  readonly term_start: TermStart;
  readonly epoch: number;
  readonly skipped: number;
  readonly faults: number;
}

const RULE_FAULT = refuse('rule-fault', 'the rule for this command failed; nothing was changed');

function isRuleFault(outcome: Outcome): boolean {
  return outcome.kind === 'refused' && outcome.code === 'rule-fault';
}

type ClosedCheck = (tables: ReadonlyTables) => Refusal | undefined;

type EncodedOutcome = Pick<AppliedEntry, 'outcome' | 'outcomeBytes'>;

function withEncoding(outcome: Outcome, { rules }: Pick<Moment, 'rules'>): EncodedOutcome {
  return { outcome, outcomeBytes: encodeOutcome(outcome, rules) };
}

/** Registers the handler of a command or fact type. Asserts that no other projection has registered the same type. */
function declare<Rule>(rules: Map<string, Rule>, type: string, rule: Rule): void {
  assert(!rules.has(type), 'one projection declares it', type);
  rules.set(type, rule);
}

export class StateMachine {
  readonly projections: readonly Projection[];
  #undo: UndoRing<TermStart>;
  #tables: Tables;
  readonly #closing: readonly ClosedCheck[];
  readonly #commands = new Map<string, CommandRule>();
  readonly #folds = new Map<string, Fold>();
  #chain: OutcomeChain;
  readonly #rules: number;
  #position: Position;
  readonly #fold = (fact: Fact, moment: Moment): void => {
    const fold = this.#folds.get(fact.type);
    assert(fold !== undefined, 'a projection folds the fact', fact.type);
    fold(this.#tables, fact, moment);
  };

  constructor(options: StateMachineOptions) {
    const { projections, epoch = 0, undo, keepsPages, rules = RULES_VERSION } = options;
    this.projections = projections;
    this.#chain = new OutcomeChain(keepsPages);
    this.#closing = projections.flatMap(({ closed }) => closed ?? []);
    this.#rules = rules;
    this.#undo = new UndoRing(undo);
    this.#tables = new Tables((table, key, before, after) =>
      this.#undo.record({ table, key, before, after }),
    );
    this.#position = {
      index: 0,
      term: 0,
      at: 0,
      term_start: NO_TERM,
      epoch,
      skipped: 0,
      faults: 0,
    };
    for (const projection of projections) this.#register(projection);
  }

  get tables(): ReadonlyTables {
    return this.#tables;
  }

  get position(): Position {
    return this.#position;
  }

  get undo(): UndoRing<TermStart> {
    return this.#undo;
  }

  /** Returns the rule of a command, with the schema of the rules version in force. */
  command(type: string): CommandRule | undefined {
    const rule = this.#commands.get(type);
    if (rule === undefined || rule.former.length === 0) return rule;
    const rules = rulesInForce(this.#tables);
    const former = rule.former.findLast(({ until }) => rules < until);
    return former === undefined ? rule : { ...rule, schema: former.schema };
  }

  /** @throws UpgradeRequiredError if the rules version in force is newer than this build supports. */
  assertSupportsRules(): void {
    const row = this.#tables.of(RULES).get('rules');
    if (row !== undefined && row.version > this.#rules)
      throw new UpgradeRequiredError(row, this.#rules);
  }

  /** Returns the digest of all outcomes up to the current position, as hex. */
  digest(): string {
    return this.#chain.digest();
  }

  /** Returns the encoded outcome of a recent entry, or undefined if it must be read from the store. */
  outcomeBytes(index: number): Uint8Array | undefined {
    return this.#chain.outcome(index);
  }

  /** Returns the partially filled outcome page, or undefined if it is empty. */
  unfinishedPage(): FinishedPage | undefined {
    return this.#chain.unfinished();
  }

  /**
   * Applies the next committed entry.
   * @throws UpgradeRequiredError if the rules version in force is newer than this build supports. The entry is not
   * applied.
   */
  apply(entry: Entry): AppliedEntry {
    const moment = this.#momentOf(entry);
    const settled = this.#settle(entry, moment);
    remember(this.#tables, entry, settled.outcome, moment);
    return this.#commit(entry, moment, settled);
  }

  /** Applies an entry by folding its recorded outcome, without deciding it again. */
  applyRecorded(entry: Entry, outcomeBytes: Uint8Array): AppliedEntry {
    const moment = this.#momentOf(entry);
    const outcome = decodeOutcome(outcomeBytes, entry.data);
    if (outcome.kind === 'applied') for (const fact of outcome.facts) this.#fold(fact, moment);
    remember(this.#tables, entry, outcome, moment);
    return this.#commit(entry, moment, { outcome, outcomeBytes });
  }

  /**
   * Runs the idempotency check for a command at time `now`. Returns the resulting outcome, or undefined if the command
   * must be decided.
   */
  recognise(command: Command, now: number): Outcome | undefined {
    return recognise(this.#tables, command, this.momentAt(now));
  }

  /** Returns the outcome that a command would have as the next entry, without changing the state. */
  dryRun(command: Omit<Entry, 'index' | 'term'>): Outcome {
    const { index, term, at } = this.#position;
    const entry = { ...command, term, index: index + 1, at: Math.max(at, command.at) };
    const { outcome } = this.#settle(entry, this.#momentOf(entry));
    this.#undo.rollback();
    return outcome;
  }

  /** Returns the duties that are due at time `at`, or at the current log time if that is later. */
  due(at: number): Due {
    if (this.#closed() !== undefined) return NOTHING_DUE;
    const moment = this.momentAt(at);
    const asked = this.projections.map((projection) => projection.due(this.#tables, moment));
    const duties: Duty[] = asked.flatMap((due) => [...due.duties]);
    const next_at = asked.reduce(
      (soonest, due) => Math.min(soonest, due.next_at ?? Number.POSITIVE_INFINITY),
      Number.POSITIVE_INFINITY,
    );
    return { duties, next_at: Number.isFinite(next_at) ? next_at : undefined };
  }

  /** Returns, for each projection, the oldest index that the log must retain at time `at`. */
  held(at: number): readonly number[] {
    const moment = this.momentAt(at);
    return this.projections.flatMap(({ held }) => held?.(this.#tables, moment) ?? []);
  }

  /** Returns the moment for a query that runs at log time `at`. */
  readingAt(at: number): QueryMoment {
    const moment = this.momentAt(0);
    return { now: Math.max(at, moment.at), ...moment };
  }

  /** Returns the moment of the current position with its time advanced to `at`. Log time never runs backwards. */
  momentAt(at: number): Moment {
    const { index, term, at: last, term_start, epoch } = this.#position;
    return {
      index,
      term,
      at: Math.max(at, last),
      term_start,
      token: tokenOf(epoch, index),
      rules: rulesInForce(this.#tables),
      data: undefined,
    };
  }

  chainState(): ChainState {
    return this.#chain.state();
  }

  allTables(): readonly Table<unknown>[] {
    return this.#tables.all();
  }

  /** Adopts the position and chain of a snapshot. The rows of the snapshot must already be in the tables. */
  resume(position: Position, chain: ChainState): void {
    assert(position.index === chain.index, 'position and chain of a snapshot agree');
    this.#position = position;
    this.#chain.restore(chain);
    this.#undo.clear();
  }

  /**
   * Takes over the state of `other`, which must have the same projections and must not be used afterwards. A snapshot
   * is restored into a separate state machine and then swapped in with this one call.
   */
  adopt(other: StateMachine): void {
    this.#undo = other.#undo;
    this.#tables = other.#tables;
    this.#chain = other.#chain;
    this.#position = other.#position;
  }

  #register(projection: Projection): void {
    for (const definition of projection.tables) this.#tables.add(definition);
    for (const [type, rule] of Object.entries(projection.commands))
      declare(this.#commands, type, rule);
    for (const type of Object.keys(projection.folds))
      declare(this.#folds, type, foldOf(type, projection, this.projections));
  }

  #momentOf(entry: Entry): Moment {
    const { index, term, at, data } = entry;
    const { position } = this;
    assert(index === position.index + 1, 'entries follow each other', index);
    const rules = rulesInForce(this.#tables);
    if (rules > this.#rules) this.assertSupportsRules();
    return {
      index,
      term,
      at,
      term_start:
        term === position.term
          ? position.term_start
          : nextTerm(position.term_start, position.at, at),
      rules,
      token: tokenOf(this.#position.epoch, index),
      data,
    };
  }

  #settle(entry: Entry, moment: Moment): EncodedOutcome {
    const known = recognise(this.#tables, entry, moment);
    if (known !== undefined) return withEncoding(known, moment);
    const rule = this.#ruleInForce(entry.type, moment.rules);
    if (rule === undefined) return withEncoding({ kind: 'skipped', type: entry.type }, moment);
    try {
      // Encoding is inside the try block, because a fact that cannot be encoded is a rule error like a fact that cannot
      // be folded.
      return withEncoding(this.#decide(rule, entry, moment), moment);
    } catch {
      // The rule throws identically on every node, so it is safe to roll back its changes and continue.
      this.#undo.rollback();
      return withEncoding(RULE_FAULT, moment);
    }
  }

  #ruleInForce(type: string, rules: number): CommandRule | undefined {
    const rule = this.#commands.get(type);
    return rule !== undefined && rule.since <= rules ? rule : undefined;
  }

  #decide(rule: CommandRule, entry: Entry, moment: Moment): Outcome {
    const refusal = this.#closedFor(rule) ?? this.#staleCondition(rule, entry);
    if (refusal !== undefined) return refusal;
    const ctx = new EntryRuleContext(this.#tables, entry, moment, this.#fold);
    return this.#outcomeOf(rule.decide(ctx, entry.data), ctx.facts);
  }

  /** Returns a refusal if the group is closed. Engine commands are exempt. */
  #closedFor({ origin }: CommandRule): Refusal | undefined {
    return origin === 'engine' ? undefined : this.#closed();
  }

  #closed(): Refusal | undefined {
    for (const closed of this.#closing) {
      const refusal = closed(this.#tables);
      if (refusal !== undefined) return refusal;
    }
    return undefined;
  }

  /** Returns a refusal for a conditional command (If-Match) whose target has changed since the caller read it. */
  #staleCondition(rule: CommandRule, { if_index, data }: Entry): Outcome | undefined {
    if (if_index === undefined) return undefined;
    const index = rule.changed(this.#tables, data);
    if (index === if_index) return undefined;
    return refuse('precondition-failed', 'it has changed since you looked', { index });
  }

  #outcomeOf(decision: Decision, facts: readonly Fact[]): Outcome {
    if (decision === undefined) return { kind: 'applied', facts };
    if ('results' in decision) return { kind: 'applied', facts, results: decision.results };
    this.#undo.rollback();
    return decision;
  }

  #commit(entry: Entry, moment: Moment, { outcome, outcomeBytes }: EncodedOutcome): AppliedEntry {
    const page = this.#chain.push(outcomeBytes);
    const previous = this.#position;
    this.#position = {
      index: entry.index,
      term: entry.term,
      at: entry.at,
      term_start: moment.term_start,
      epoch: isNewHistory(entry, outcome)
        ? epochOf(tokenOffset(this.#tables))
        : this.#position.epoch,
      skipped: this.#position.skipped + Number(outcome.kind === 'skipped'),
      faults: this.#position.faults + Number(isRuleFault(outcome)),
    };
    const bytes = this.#undo.keeps(entry.index) ? undoBytesOf(this.#undo.open) : 0;
    const changes = this.#undo.commit(entry.index, bytes, previous);
    this.#tables.advanceTo(entry.at);
    return { entry, outcome, outcomeBytes, changes, page };
  }
}
