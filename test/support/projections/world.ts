/**
 * A state machine with a manual clock. It turns commands into entries and applies them, and keeps the entries and
 * outcomes so that a test can replay them.
 */
import type { Entry } from '../../../src/log/format/command.ts';
import { packr } from '../../../src/log/format/command.ts';
import { StateMachine } from '../../../src/projections/state-machine/state-machine.ts';
import type { Fact, Outcome, RefusalCode } from '../../../src/projections/state-machine/outcome.ts';
import type {
  Moment,
  Projection,
  QueryMoment,
  ReadonlyTables,
} from '../../../src/projections/state-machine/projection.ts';
import { RULES_VERSION } from '../../../src/projections/state-machine/rules.ts';
import { MAIN_PROJECTIONS } from '../../../src/projections/registry.ts';

export interface WorldOptions {
  readonly projections?: readonly Projection[];
  readonly epoch?: number;
}

/** The initial time of every world. */
export const DAWN = 1_700_000_000_000;

export class World {
  readonly machine: StateMachine;
  readonly entries: Entry[] = [];
  readonly outcomes: Uint8Array[] = [];
  now = DAWN;
  term = 1;

  constructor({ projections = MAIN_PROJECTIONS, epoch = 0 }: WorldOptions = {}) {
    this.machine = new StateMachine({ projections, epoch });
  }

  get tables(): ReadonlyTables {
    return this.machine.tables;
  }

  /** The moment that an entry would get if it were applied now. */
  get moment(): Moment {
    return this.machine.momentAt(this.now);
  }

  /** The moment at which a query would run now. */
  get reading(): QueryMoment {
    return this.machine.readingAt(this.now);
  }

  /** Puts each rules version in force, up to the given one. */
  raiseRules(to = RULES_VERSION): this {
    for (let version = this.moment.rules + 1; version <= to; version += 1)
      this.do('raise_rules_version', { version });
    return this;
  }

  /** Advances the clock. */
  pass(milliseconds: number): this {
    this.now += milliseconds;
    return this;
  }

  /** Starts a new term, which takes effect with the next command. */
  elect(): this {
    this.term += 1;
    return this;
  }

  /** Parses a command with its schema, and applies it. Throws if the data is invalid. */
  apply(type: string, data: unknown, rest: Partial<Entry> = {}): Outcome {
    const rule = this.machine.command(type);
    if (rule === undefined) throw new Error(`no projection knows ${type}`);
    return this.tell({
      type,
      data: rule.schema.parse(data),
      term: this.term,
      index: this.machine.position.index + 1,
      at: this.now,
      ...rest,
    });
  }

  /** Applies an entry after a MessagePack round trip, as if it had been read from a log. */
  tell(entry: Entry): Outcome {
    const read = packr.unpack(packr.pack(entry)) as Entry;
    const { outcome, outcomeBytes } = this.machine.apply(read);
    this.entries.push(read);
    this.outcomes.push(outcomeBytes);
    return outcome;
  }

  /** Applies a command, and returns its facts and results. Throws unless it succeeds. */
  do(type: string, data: unknown): { facts: readonly Fact[]; results: readonly unknown[] } {
    const outcome = this.apply(type, data);
    if (outcome.kind !== 'applied') throw new Error(`${type}: ${JSON.stringify(outcome)}`);
    return { facts: outcome.facts, results: outcome.results ?? [] };
  }

  /** Applies a command, and returns its refusal. Throws unless it is refused. */
  refused(type: string, data: unknown): { code: RefusalCode; about: Record<string, unknown> } {
    const outcome = this.apply(type, data);
    if (outcome.kind !== 'refused')
      throw new Error(`${type} was not refused: ${JSON.stringify(outcome)}`);
    return { code: outcome.code, about: { ...outcome.about } };
  }

  /** Applies one round of the duties that are due, and returns their command types. */
  duties(): readonly string[] {
    const { duties } = this.machine.due(this.now);
    for (const { type, data } of duties) this.apply(type, data);
    return duties.map(({ type }) => type);
  }
}

/** All rows of a machine, table by table in order of their keys. */
export function rowsOf(machine: StateMachine): Readonly<Record<string, readonly unknown[]>> {
  return Object.fromEntries(
    machine.allTables().map((table) => {
      const rows = [...table.rows()].map((row) => [table.definition.key(row), row] as const);
      rows.sort(([one], [other]) => (one < other ? -1 : 1));
      return [table.definition.name, rows.map(([, row]) => row)];
    }),
  );
}
