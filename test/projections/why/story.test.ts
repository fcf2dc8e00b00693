/** The steps that a log yields for a subject: their words, causes, folding and pages. */
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { Subject } from '../../../src/base/subject.ts';
import { decodeOutcome } from '../../../src/projections/state-machine/stored-outcome.ts';
import { GROUP_PROJECTIONS, MAIN_PROJECTIONS } from '../../../src/projections/registry.ts';
import { subjectsOf } from '../../../src/projections/subjects.ts';
import { readStory, SEARCH_MS } from '../../../src/projections/why/read-story.ts';
import { StepList } from '../../../src/projections/why/step-list.ts';
import type { StoryLog } from '../../../src/projections/why/story-log.ts';
import { StoryStep } from '../../../src/projections/why/story.ts';
import { describeFact, WORDINGS } from '../../../src/projections/why/wordings.ts';
import { anyStep, BENCHING } from '../../support/projections/any-history.ts';
import { proposed } from '../../support/projections/command-table.ts';
import { FleetWorld } from '../../support/projections/fleet-world.ts';
import { World } from '../../support/projections/world.ts';

function logOf(world: World, elapsed = 0): StoryLog & { readonly subjects: readonly Subject[] } {
  const all = world.entries.map((entry, at) => {
    const outcome = decodeOutcome(world.outcomes[at]!, entry.data);
    return { entry, outcome, named: subjectsOf(entry, outcome) };
  });
  return {
    subjects: [...new Set(all.flatMap(({ named }) => named))],
    elapsed: () => elapsed,
    entry: async (index) => all[index - 1],
    async *search({ subjects, from, to, newestFirst }) {
      const entries = all
        .slice(from - 1, to)
        .filter(({ named }) => named.some((one) => subjects.includes(one)));
      yield newestFirst
        ? { entries: entries.toReversed(), covered: from }
        : { entries, covered: all.length };
    },
  };
}

/** Reads all pages, and returns the steps oldest first. */
async function stepsOf(
  world: World,
  subject: Subject,
  limit = 1000,
  log = logOf(world),
): Promise<StoryStep[]> {
  const steps = new StepList();
  for (let to: number | undefined = world.entries.length; to !== undefined;) {
    const page = await readStory(log, world.tables, { subject, from: 1, to, limit });
    page.steps.forEach((step) => steps.add(StoryStep.parse(step)));
    to = page.next;
  }
  return steps.toArray().toReversed();
}

async function textsOf(world: World, subject: Subject): Promise<readonly string[]> {
  return (await stepsOf(world, subject)).map(({ text }) => text);
}

describe('the words', () => {
  /** Facts about a whole group, which are in no story. */
  const WITHOUT_SUBJECT = [
    'client_session_opened',
    'clock_corrected',
    'history_begun',
    'log_sealed',
    'rules_version_raised',
    'session_closed',
    'session_opened',
    'state_root_agreed',
    'training_thresholds_set',
  ];

  test('cover every type of fact that has a subject', () => {
    const projections = [...MAIN_PROJECTIONS, ...Object.values(GROUP_PROJECTIONS).flat()];
    const types = new Set(projections.flatMap(({ folds }) => Object.keys(folds)));
    expect([...types].filter((type) => !WORDINGS.has(type)).toSorted()).toEqual(WITHOUT_SUBJECT);
  });

  test('of an unknown fact are its type and its plain fields', () => {
    const fact = {
      type: 'work_frozen',
      work_id: 'w',
      for_ms: 90_000,
      on: ['a', 'b'],
      config: {},
      note: null,
    };
    expect(describeFact(fact, fact)).toBe('work frozen: work_id w, for_ms 1 min 30 s, on a and b');
  });

  test('quote the start of a long error, and leave its braces alone', async () => {
    const world = new FleetWorld([])
      .add('w')
      .fail('n', ['w'], { error: `[{token}]${'x'.repeat(4000)}`, retryable: false });
    expect((await textsOf(world, 'work:w')).at(-1)).toMatch(
      /failed with "\[\{token\}\]x{191}…"; it is not to be retried$/,
    );
  });

  test.each([
    [1_000, 'w was completed by n in attempt 1'],
    [61_000, 'w was completed by n in attempt 1, after its lease had ended'],
  ])('call a result late only if its lease had ended: after %i ms', async (ms, text) => {
    const world = new FleetWorld([]).add('w');
    const token = world.take('w', 'n');
    world.pass(ms).do('complete_work', { work_id: 'w', token, late: true });
    expect((await textsOf(world, 'work:w')).at(-1)).toBe(text);
  });
});

describe('an item that outlives its first machine', () => {
  const world = new FleetWorld(['gpu-4', 'gpu-5']);
  world.do('add_work_batch', {
    items: [{ work_id: 'x' }, { work_id: 'w', priority: 70 }, { work_id: 'w' }],
  });
  const [{ token }] = world.claim('gpu-4', { max: 2 }) as [{ token: number }, ...never[]] &
    ReturnType<FleetWorld['claim']>;
  for (let round = 0; round < 5; round++)
    world.pass(20_000).do('extend_work', { items: [{ work_id: 'w', token }] });
  const death = world.observe('gpu-4', 'dead').entries.length;
  const second = world.take('w', 'gpu-5');
  world.apply('complete_work', { work_id: 'w', token });
  world.apply('cancel_work', { work_id: 'w', reason: 'wrong data' }, { actor: 'ana' });
  world.do('release_work', { work_id: 'w', token: second });
  world.do('purge_work', { queue: 'default' });
  world.add('w');

  test('is told step by step', async () => {
    expect(await textsOf(world, 'work:w')).toEqual([
      'w was added to the queue default in a batch of 3, priority 70',
      'add_work_batch for w was refused: there is work w',
      `gpu-4 claimed w by filter, in a batch of 2: attempt 1, token ${token}, lease 1 min`,
      'the lease for attempt 1 of w on gpu-4 was extended',
      `attempt 1 of w on gpu-4 was lost; offered again: gpu-4 was found dead (entry ${death})`,
      `gpu-5 claimed w by id: attempt 2, token ${second}, lease 1 min`,
      'complete_work by gpu-4 for w was refused: gpu-5 holds w',
      'ana asked to cancel w with the reason "wrong data"',
      `w was stopped on gpu-5 and is cancelled: ana asked to cancel w with the reason "wrong data" (entry ${second + 2})`,
      'a purge of the queue default deleted w',
      'w was added to the queue default, priority 50',
    ]);
  });

  test('has the fields to draw its attempts, also on a page without the claim', async () => {
    const steps = await stepsOf(world, 'work:w', 1);
    expect(steps.slice(3, 5)).toMatchObject([
      {
        kind: 'work_extended',
        machine: 'gpu-4',
        attempt: 1,
        token,
        count: 5,
        index: token + 1,
        last_index: token + 5,
      },
      {
        kind: 'work_expired',
        machine: 'gpu-4',
        attempt: 1,
        status: 'pending',
        cause: { index: death },
      },
    ]);
    expect(steps[8]).toMatchObject({ attempt: 2, cause: { actor: 'ana' } });
  });

  test('appears in the stories of both machines, with the end of each attempt', async () => {
    expect(
      (await stepsOf(world, 'machine:gpu-4')).map(({ kind, end }) =>
        [kind, end?.index].join(' ').trim(),
      ),
    ).toEqual([
      'node_registered',
      `work_claimed ${death}`,
      `work_claimed ${death}`,
      'node_state_changed',
      'work_expired',
      'work_expired',
    ]);
    expect((await stepsOf(world, 'machine:gpu-5')).at(-1)?.end).toMatchObject({
      kind: 'work_cancelled',
    });
  });
});

test('a dependent item names the completion or the failure that moved it', async () => {
  const world = new FleetWorld([])
    .add(['a', 'b'], { max_attempts: 1 })
    .add('v', { depends_on: ['a'] });
  world.add('w', { depends_on: ['b'], on_dependency_failure: 'fail' });
  world.complete('n', ['a']).fail('n', ['b'], { error: 'oom' }).settle();
  const offered = (await stepsOf(world, 'work:v')).at(-1);
  expect(offered?.text).toMatch(/^v is offered: a was completed by n in attempt 1/);
  expect(offered?.token).toBeUndefined();
  expect((await textsOf(world, 'work:w')).at(-1)).toMatch(
    /^w failed, because it depends on b: attempt 1 of b on n failed with "oom"/,
  );
  expect(await textsOf(world, 'work:a')).toHaveLength(3);
});

test('an attempt is found by its token after a restore', async () => {
  const world = new FleetWorld([]).add('w');
  const before = world.take('w', 'old');
  world.do('begin_history', { history: 'second', base: 'first', after: before });
  world.do('fail_work', { work_id: 'w', token: before, delay_seconds: 0 });
  const steps = await stepsOf(world.complete('new', ['w']), 'work:w');
  expect(steps.at(-1)?.token).toBeGreaterThan(2 ** 40);
  expect(steps.map(({ machine }) => machine)).toEqual([undefined, 'old', 'old', 'new', 'new']);
});

test('the renewals of a lock fold, although a rival keeps asking', async () => {
  const world = new FleetWorld([]);
  world.do('acquire_lock', { name: 'l', owner: 'a', ttl_seconds: 60 });
  const token = world.entries.length;
  for (let round = 0; round < 30; round++) {
    world.pass(1000).do('renew_lock', { name: 'l', owner: 'a', token });
    world.apply('acquire_lock', { name: 'l', owner: 'b' });
  }
  world.settle(61_000).do('acquire_lock', { name: 'l', owner: 'b' });
  const steps = await stepsOf(world, 'lock:l');
  expect(steps.map(({ kind, owner, count }) => `${kind} ${owner} ${count}`)).toEqual([
    'lock_acquired a 1',
    'lock_renewed a 30',
    'refused b 30',
    'lock_expired a 1',
    'lock_acquired b 1',
  ]);
  const late = logOf(world, SEARCH_MS + 1);
  const page = await readStory(late, world.tables, {
    subject: 'lock:l',
    from: 1,
    to: token + 60,
    limit: 9,
  });
  expect(page).toMatchObject({ steps: [{ count: 1 }], next: token + 59 });
  expect(await stepsOf(world, 'lock:l', 9, late)).toEqual(steps);
});

test('an assignment names the death that moved it', async () => {
  const world = new FleetWorld(['a', 'b']);
  world.do('assign_job', { job_id: 'j', node_id: 'a' });
  expect((await textsOf(world.observe('a', 'dead'), 'assignment:j')).at(-1)).toMatch(
    /^j was moved from a to b .*: a was found dead/,
  );
  expect(await textsOf(world, 'job:j')).toEqual([]);
});

test('in any history, every step has complete words, and pages add up to the whole', async () => {
  const kinds = new Set<string>();
  await fc.assert(
    fc.asyncProperty(fc.array(anyStep, { minLength: 250, maxLength: 250 }), async (history) => {
      const world = new World();
      for (const { pause, intent, before } of [...BENCHING, ...history]) {
        world.pass(pause);
        if (before === 'duties') world.duties();
        const place = { term: world.term, index: world.entries.length + 1, at: world.now };
        world.tell({ type: intent.type, data: proposed(world.machine, intent), ...place });
      }
      const log = logOf(world);
      for (const subject of log.subjects) {
        const steps = await stepsOf(world, subject, 1000, log);
        steps.forEach(({ kind }) => kinds.add(kind));
        expect(steps.map(({ text }) => text).join('\n')).not.toMatch(
          /.*(undefined|\bnull\b|NaN|\[object).*/,
        );
        expect(await stepsOf(world, subject, 2, log)).toEqual(steps);
      }
    }),
    { numRuns: 4, endOnFailure: true },
  );
  expect([...kinds].filter((kind) => !WORDINGS.has(kind))).toEqual([]);
  expect(kinds.size).toBeGreaterThan(30);
});
