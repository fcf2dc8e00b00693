/**
 * The rules version in force, and the roots of the state that were agreed.
 *
 * `raise_rules_version` is proposed only when every voter and learner supports the version
 * (`protocols/upgrade`). From its index on, every node and every replay decides by that version.
 *
 * Nodes of two releases may share a log, so whatever changes the outcome of an entry, a row or a table waits for its
 * version:
 *
 * | what is new | how it waits |
 * |---|---|
 * | a command | `since` of the command |
 * | fields or defaults of a command | `former` of the command: the schema of before |
 * | a table | `since` of the table |
 * | a column | `later` of the table: the version, and the value of before |
 * | rows that the new rules want otherwise | `migrations` of the projection, in the entry that raises the version |
 * | anything else that a rule or a fold does | it asks `ruling.rules` or `moment.rules` |
 *
 * `state_root` records, after a snapshot, what the state at its index hashes to: auditable for ever.
 */
import { z } from 'zod';
import { type Fact, refuse } from './outcome.ts';
import {
  command,
  type Fold,
  type Moment,
  projection,
  type Projection,
  type ReadonlyTables,
} from './projection.ts';
import { catchUp, CLOCK, type ClockCorrected, correctClock, foldCorrection } from './real-time.ts';
import type { TableDefinition } from '../tables/table.ts';

/** The newest rules this build knows. `docs/upgrading.md` lists what came with each version. */
export const RULES_VERSION = 3;
/** Older agreed roots stay in the log; the table keeps the newest. */
const STATE_ROOTS_MAX = 1000;

export interface RulesRow {
  readonly name: 'rules';
  readonly version: number;
  readonly raised_index: number;
  /** The build that raised the version: what a node needs at least that does not know it. Null: not said. */
  readonly build: string | null;
}

export interface StateRootRow {
  readonly at_index: number;
  readonly digest: string;
  readonly roots: Readonly<Record<string, string>>;
  readonly rules: number;
}

export const RULES: TableDefinition<RulesRow> = {
  name: 'rules',
  key: (row) => row.name,
  columns: ['name', 'version', 'raised_index', 'build'],
  later: { build: { since: 2, before: null } },
};

export const STATE_ROOTS: TableDefinition<StateRootRow> = {
  name: 'state_roots',
  key: (row) => String(row.at_index),
  columns: ['at_index', 'digest', 'roots', 'rules'],
  indexes: { by_index: ['at_index'] },
};

type Facts =
  | ClockCorrected
  | { readonly type: 'rules_version_raised'; readonly version: number }
  | ({ readonly type: 'state_root_agreed' } & StateRootRow);

/** The fact is as the first release has it, which has to come to the same outcome: the rest is in the command. */
function buildIn({ data }: Moment): string | null {
  const { build = null } = data as { readonly build?: string };
  return build;
}

/** The rules version that decides the next entry. */
export function rulesInForce(tables: ReadonlyTables): number {
  return tables.of(RULES).get('rules')?.version ?? 1;
}

const HASH = z.string().regex(/^[0-9a-f]{64}$/);
const INDEX = z.int().min(0);
const MEMBERS = z.array(
  z.object({ id: z.string(), store: z.string(), addresses: z.array(z.string()) }),
);

export const rules = projection<Facts>({
  name: 'rules',
  summary:
    'The rules version in force, the agreed roots of the state, and what the wall clock shows.',
  tables: [RULES, STATE_ROOTS, CLOCK],
  commands: {
    no_op: command({
      summary: 'Begin a term: commit the entries before it and move the log time.',
      origin: 'engine',
      role: 'admin',
      traffic: 'control',
      schema: z.object({ leader_id: z.string() }),
      decide: catchUp,
    }),
    configuration: command({
      summary:
        'Set the members of the group from this entry on. The engine reads it before it is applied.',
      origin: 'engine',
      role: 'admin',
      traffic: 'control',
      schema: z.object({ voters: MEMBERS, outgoing: MEMBERS, learners: MEMBERS }),
      decide: () => undefined,
    }),
    correct_clock: correctClock,
    raise_rules_version: command({
      summary: 'Put the next version of the rules in force.',
      origin: 'engine',
      role: 'admin',
      traffic: 'control',
      schema: z.object({ version: z.int().min(2), build: z.string().optional() }),
      decide: (ruling, { version }) => {
        if (version !== ruling.rules + 1)
          return refuse('conflict', `rules version ${ruling.rules} is in force`, {
            version: ruling.rules,
          });
        ruling.emit<Facts>({ type: 'rules_version_raised', version });
        return undefined;
      },
    }),
    state_root: command({
      summary: 'Record the digest of the state at a snapshot.',
      origin: 'engine',
      role: 'admin',
      traffic: 'control',
      schema: z.object({
        at_index: INDEX,
        digest: HASH,
        roots: z.record(z.string(), HASH),
        rules: z.int().min(1),
      }),
      decide: (ruling, root) => {
        if (root.at_index >= ruling.index)
          return refuse('conflict', 'a state root speaks of the past', { index: ruling.index });
        ruling.emit<Facts>({ type: 'state_root_agreed', ...root });
        return undefined;
      },
    }),
  },
  folds: {
    clock_corrected: foldCorrection,
    rules_version_raised: (tables, { version }, moment) =>
      tables
        .of(RULES)
        .put({ name: 'rules', version, raised_index: moment.index, build: buildIn(moment) }),
    state_root_agreed: (tables, { type: _type, ...row }) => {
      const roots = tables.of(STATE_ROOTS);
      roots.put(row);
      const [oldest] = roots.select('by_index', []);
      if (roots.size > STATE_ROOTS_MAX && oldest !== undefined)
        roots.remove(String(oldest.at_index));
    },
  },
});

/* Rewrites the tables in the entry that puts a rules version in force: see `Migrations`. */

type Raised = Fact & { readonly version: number };

/** The fold of a fact. That of a new rules version is followed by what each projection makes of its tables. */
export function foldOf(
  type: string,
  { folds }: Projection,
  projections: readonly Projection[],
): Fold {
  const fold = folds[type] as Fold;
  if (type !== 'rules_version_raised') return fold;
  return (tables, fact, moment) => {
    fold(tables, fact, moment);
    const { version } = fact as Raised;
    for (const { migrations } of projections) migrations?.[version]?.(tables);
  };
}
