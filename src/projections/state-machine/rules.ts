/**
 * The rules version in force, and the agreed state roots.
 *
 * `raise_rules_version` is proposed only when every voter and learner supports the version (`protocols/upgrade`). From
 * its index on, every node and every replay decides by that version.
 *
 * Nodes of two releases may share a log, so any change to an outcome, a row or a table must be gated on a rules
 * version:
 *
 * ```
 * change                                  gate
 * a command                               `since` of the command
 * fields or defaults of a command         `former` of the command: the previous schema
 * a table                                 `since` of the table
 * a column                                `later` of the table: the version and the previous value
 * existing rows that must be rewritten    `migrations` of the projection, run by the entry that raises the version
 * any other behaviour of a rule or fold   a check of `RuleContext.rules` or `Moment.rules`
 * ```
 *
 * After a snapshot, `state_root` records the hashes of the state at the snapshot's index, so that the state can be
 * audited at any later time.
 */
import { z } from 'zod';
import { refuse } from './outcome.ts';
import {
  command,
  type Fold,
  type Moment,
  projection,
  type Projection,
  type ReadonlyTables,
} from './projection.ts';
import { catchUp, CLOCK, CLOCK_FACTS, correctClock, foldCorrection } from './real-time.ts';
import { INDEX } from './fields.ts';
import { defineTable, type RowOf } from '../tables/define-table.ts';
import { fact, type FactOf } from './facts.ts';

/** The newest rules version that this build supports. `docs/upgrading.md` lists the changes in each version. */
export const RULES_VERSION = 4;
/** Number of the newest agreed roots that the table retains. Older roots remain in the log. */
const STATE_ROOTS_MAX = 1000;

const HASH = z.string().regex(/^[0-9a-f]{64}$/);
const VERSION = z.int().min(2).describe('The rules version that decides the following entries.');

export const RULES = defineTable({
  name: 'rules',
  key: (row) => row.name,
  columns: {
    name: z.literal('rules').describe('The key of the only row.'),
    version: VERSION,
    raised_index: INDEX.describe('The entry that put the version in force.'),
    build: z.string().nullable().describe('The build that raised the version; null: not recorded.'),
  },
  later: { build: { since: 2, before: null } },
});
export type RulesRow = RowOf<typeof RULES>;

export const STATE_ROOTS = defineTable({
  name: 'state_roots',
  key: (row) => String(row.at_index),
  columns: {
    at_index: INDEX.describe('The last entry that the state includes.'),
    digest: HASH.describe('The digest of the state.'),
    roots: z.record(z.string(), HASH).describe('The hash of each table, by name.'),
    rules: z.int().min(1).describe('The rules version in force.'),
  },
  indexes: { by_index: ['at_index'] },
});
export type StateRootRow = RowOf<typeof STATE_ROOTS>;

const FACTS = {
  ...CLOCK_FACTS,
  rules_version_raised: fact('The next rules version came into force.', { version: VERSION }),
  state_root_agreed: fact(
    'The leader recorded the hashes of a snapshot.',
    STATE_ROOTS.schema.shape,
  ),
};
type Facts = FactOf<typeof FACTS>;

/**
 * Reads the build from the command. The fact cannot include it, because the first release must compute the same
 * outcome.
 */
function buildIn({ data }: Moment): string | null {
  const { build = null } = data as { readonly build?: string };
  return build;
}

/** Returns the rules version that decides the next entry. */
export function rulesInForce(tables: ReadonlyTables): number {
  return tables.of(RULES).get('rules')?.version ?? 1;
}

export const MEMBER = z.object({
  id: z.string().describe('The node id.'),
  store: z.string().describe('The id of its data directory.'),
  addresses: z.array(z.string()).describe('The addresses for other nodes.'),
});

/** Returns the fields that list the members of a group. */
export function memberLists(member: typeof MEMBER) {
  return {
    voters: z.array(member).describe('The members that vote.'),
    outgoing: z.array(member).describe('The former voters, while a change is in progress.'),
    learners: z.array(member).describe('The members that follow and do not vote.'),
  };
}

export const rules = projection({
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
      schema: z.object({
        leader_id: z.string().describe('The node id of the new leader.'),
        reason: z.string().optional().describe('Why it stood for election. Since rules version 3.'),
      }),
      decide: catchUp,
    }),
    configuration: command({
      summary:
        'Set the members of the group from this entry on. The engine reads it before it is applied.',
      origin: 'engine',
      role: 'admin',
      traffic: 'control',
      schema: z.object(memberLists(MEMBER)),
      decide: () => undefined,
    }),
    correct_clock: correctClock,
    raise_rules_version: command({
      summary: 'Put the next version of the rules in force.',
      origin: 'engine',
      role: 'admin',
      traffic: 'control',
      schema: z.object({
        version: VERSION,
        build: z.string().optional().describe('The build that raises the version.'),
      }),
      decide: (ctx, { version }) => {
        if (version !== ctx.rules + 1)
          return refuse('conflict', `rules version ${ctx.rules} is in force`, {
            version: ctx.rules,
          });
        ctx.emit<Facts>({ type: 'rules_version_raised', version });
        return undefined;
      },
    }),
    state_root: command({
      summary: 'Record the digest of the state at a snapshot.',
      origin: 'engine',
      role: 'admin',
      traffic: 'control',
      schema: STATE_ROOTS.schema,
      decide: (ctx, root) => {
        if (root.at_index >= ctx.index)
          return refuse('conflict', 'a state root speaks of the past', { index: ctx.index });
        ctx.emit<Facts>({ type: 'state_root_agreed', ...root });
        return undefined;
      },
    }),
  },
  facts: FACTS,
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

type Raised = FactOf<typeof FACTS, 'rules_version_raised'>;

/**
 * Returns the fold for a fact type. The fold of `rules_version_raised` also runs the migrations of every projection
 * (see `Migrations`).
 */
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
