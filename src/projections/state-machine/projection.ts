/**
 * A projection defines the tables of one concept, the commands that change them, the rules that decide those commands,
 * the folds that write the tables, and the duties that become due over time.
 *
 * ```
 *            decide(context, data)                   fold(tables, fact, moment)
 *  command ──────────────────────▶ facts | refusal ─────────────────────────────▶ tables
 *                 ▲                                                                 │
 *                 └────────────────────── reads ◀───────────────────────────────────┘
 * ```
 *
 * `decide` reads tables and emits facts. Each fact is folded as soon as it is emitted, so the second item of a batch
 * sees the changes of the first. A refusal or an exception rolls back all changes through the undo ring. Only folds
 * write, and their only inputs besides the tables are the fact and the moment. Recorded facts can therefore rebuild the
 * tables without deciding again.
 */
import type { z } from 'zod';
import type { Traffic } from '../../log/format/traffic.ts';
import type { FactDeclarations, FactOf } from './facts.ts';
import type { Fact, Refusal, RefusalReason } from './outcome.ts';
import type { ReadonlyTable, TableDefinition, WritableTable } from '../tables/table.ts';
import type { TermStart } from './term-start.ts';

/** All tables of a state machine, looked up by definition. */
export interface ReadonlyTables {
  of<Row>(definition: TableDefinition<Row>): ReadonlyTable<Row>;
}

export interface WritableTables {
  of<Row>(definition: TableDefinition<Row>): WritableTable<Row>;
}

/** A point in the log of a group. It is the only source of time for rules. */
export interface Moment {
  readonly index: number;
  readonly term: number;
  /** The leader's timestamp, in ms since the epoch. It never decreases. */
  readonly at: number;
  /** The start of the current term. It determines the grace period of grants after a leader change (`grants.ts`). */
  readonly term_start: TermStart;
  /** The fencing token of any grant that this entry makes: `epoch · 2^40 + index`. */
  readonly token: number;
  /** The rules version in force. */
  readonly rules: number;
  /**
   * The data of the entry's command, or undefined outside an entry. Folds can read it here, so facts do not need to
   * repeat it.
   */
  readonly data: unknown;
}

/**
 * The moment of a query. The state is evaluated as of the last applied entry, so every node returns the same result at
 * the same index. The clock is used only to compute remaining times.
 */
export interface QueryMoment extends Moment {
  /** Current log time according to this node's clock. Never earlier than `at`. */
  readonly now: number;
}

/** The inputs of a rule, and the method by which it emits facts. */
export interface RuleContext extends Moment {
  readonly tables: ReadonlyTables;
  readonly actor: string;
  /** Emits a fact and folds it immediately. The type argument is the projection's union of facts. */
  emit<Facts extends Fact>(fact: Facts): void;
}

/** The return value of a rule: undefined if applied, per-item results if applied with results, or a refusal. */
export type Decision = undefined | { readonly results: readonly unknown[] } | Refusal;

/** The proposer of a command: any client with the required role, the leader's duty loop, or the consensus engine. */
export type Origin = 'client' | 'duty' | 'engine';
export type Role = 'reader' | 'worker' | 'operator' | 'admin';

/**
 * How a node treats a command while its rows exceed the memory limit (`protocols/group/node-memory.ts`).
 *
 * - `refuse`: the command adds rows that persist until other commands end them.
 * - `use-reserve`: the command is accepted until the reserve above the limit is used up too. This is the default.
 * - `accept`: the command adds no rows and enlarges only finished rows.
 */
export type WhenFull = 'refuse' | 'use-reserve' | 'accept';

export interface FormerSchema {
  /** The rules version that replaced this schema. */
  readonly until: number;
  readonly schema: z.ZodType<Readonly<Record<string, unknown>>>;
}

/** The conditions under which the token of a machine may propose a command. */
export interface MachineRight {
  /** The field that must contain the name of the machine. */
  readonly nameField?: string;
  /** The rules version from which the rule confines a machine to its own items. */
  readonly since?: number;
  /** Returns the data to propose in place of the data that the machine sent. */
  revise?(data: Readonly<Record<string, unknown>>): Readonly<Record<string, unknown>>;
}

export interface CommandRule {
  readonly schema: z.ZodType<Readonly<Record<string, unknown>>>;
  readonly origin: Origin;
  /** The minimum role required to propose the command through the API. */
  readonly role: Role;
  /** Opens the command to the tokens of machines, which have no role. It is closed to them by default. */
  readonly machines?: MachineRight;
  readonly traffic: Traffic;
  /** The rules version that introduced the command. */
  readonly since: number;
  /**
   * Earlier schemas of the command, newest first. Each applies until a rules version changed the fields or defaults.
   */
  readonly former: readonly FormerSchema[];
  readonly whenFull: WhenFull;
  /**
   * Whether the command renews or ends a grant of its caller. The fencing token makes a repeat harmless, so the command
   * is accepted without its idempotency key while the key table is full.
   */
  readonly fenced: boolean;
  /** One line for the documentation. */
  readonly summary: string;
  /** Returns the revision of the command's target, or 0 if the target does not exist. Used for conditional commands. */
  changed(tables: ReadonlyTables, data: unknown): number;
  decide(ctx: RuleContext, data: unknown): Decision;
}

/** A command that the leader proposes when it becomes due. */
export interface Duty {
  readonly type: string;
  readonly data: Readonly<Record<string, unknown>>;
}

export interface Due {
  /** The due duties, which the projection limits to DUTIES_MAX items. Any remainder is due again immediately. */
  readonly duties: readonly Duty[];
  /**
   * Time of the next check if the state does not change first. Undefined if no check is needed until the state changes.
   */
  readonly next_at: number | undefined;
}

export const NOTHING_DUE: Due = { duties: [], next_at: undefined };
/** Maximum number of items in one duty. A larger backlog is processed in several rounds. */
export const DUTIES_MAX = 1000;

export type Fold = (tables: WritableTables, fact: Fact, moment: Moment) => void;

export interface Projection<Declared extends FactDeclarations = FactDeclarations> {
  readonly name: string;
  readonly summary: string;
  readonly tables: readonly TableDefinition<unknown>[];
  readonly commands: Readonly<Record<string, CommandRule>>;
  readonly facts: Declared;
  readonly folds: Readonly<Record<string, Fold>>;
  readonly due: (tables: ReadonlyTables, moment: Moment) => Due;
  /**
   * Returns the refusal for client and duty commands once the group is closed, or undefined while it is open. Only
   * projections that can close a group define this callback.
   */
  readonly closed?: (tables: ReadonlyTables) => Refusal | undefined;
  /**
   * Returns the oldest index that the log must retain, for example to replay its outcome to a retry. Returns undefined
   * if there is none.
   */
  readonly held?: (tables: ReadonlyTables, moment: Moment) => number | undefined;
  readonly migrations?: Migrations;
  /** The refusals that have a remedy of their own. */
  readonly refusals?: Readonly<Record<string, RefusalReason>>;
}

/**
 * Table migrations, keyed by rules version. A migration runs as part of the fold of the entry that raises the version,
 * so it may read only the tables.
 */
export type Migrations = Readonly<Record<number, (tables: WritableTables) => void>>;

/** The folds for a union of facts. The type requires exactly one fold per fact type. */
export type FoldsOf<Facts extends Fact> = {
  readonly [Type in Facts['type']]: (
    tables: WritableTables,
    fact: Extract<Facts, { readonly type: Type }>,
    moment: Moment,
  ) => void;
};

interface CommandSpec<Schema extends z.ZodType> {
  readonly schema: Schema;
  readonly origin?: Origin;
  readonly role?: Role;
  readonly machines?: MachineRight;
  readonly traffic: Traffic;
  readonly since?: number;
  readonly former?: readonly FormerSchema[];
  readonly whenFull?: WhenFull;
  readonly fenced?: boolean;
  readonly summary: string;
  readonly changed?: (tables: ReadonlyTables, data: z.output<Schema>) => number;
  readonly decide: (ctx: RuleContext, data: z.output<Schema>) => Decision;
}

/** Declares a command. By default, clients with the worker role can propose it, and it exists since rules version 1. */
export function command<Schema extends z.ZodType>(spec: CommandSpec<Schema>): CommandRule {
  const declared = {
    origin: 'client',
    role: 'worker',
    since: 1,
    former: [],
    whenFull: 'use-reserve',
    fenced: false,
    changed: () => 0,
    ...spec,
  };
  // The cast is safe because `decide` receives only data that this schema has parsed.
  return declared as unknown as CommandRule;
}

interface ProjectionSpec<Declared extends FactDeclarations> {
  readonly name: string;
  readonly summary: string;
  // Each table has its own row type, which is recovered by using the definition as a typed key.
  readonly tables: readonly TableDefinition<never>[];
  readonly commands: Readonly<Record<string, CommandRule>>;
  readonly facts: Declared;
  readonly folds: NoInfer<FoldsOf<Extract<FactOf<Declared>, Fact>>>;
  readonly due?: (tables: ReadonlyTables, moment: Moment) => Due;
  readonly closed?: (tables: ReadonlyTables) => Refusal | undefined;
  readonly held?: (tables: ReadonlyTables, moment: Moment) => number | undefined;
  readonly migrations?: Migrations;
  readonly refusals?: Readonly<Record<string, RefusalReason>>;
}

/** Declares a projection. The compiler requires one fold for each of its facts. */
export function projection<Declared extends FactDeclarations>(
  spec: ProjectionSpec<Declared>,
): Projection<Declared> {
  const declared = { due: () => NOTHING_DUE, ...spec };
  // The cast is safe because folds are selected by fact type, so each fold receives only its own facts.
  return declared as unknown as Projection<Declared>;
}
