import { expect, test } from 'vitest';
import { attemptsOf } from '../../src/dashboard/attempts.ts';
import type { StoryStep } from '../../src/projections/why/story.ts';

/** Takes steps such as `claimed 7`, oldest first, and returns each attempt with its outcome. */
function outcomes(claims: number, ...steps: readonly string[]): readonly string[] {
  const story = steps.map((step) => {
    const [kind, token, work_id = 'w'] = step.split(' ');
    return { kind: `work_${kind}`, token: token && Number(token), work_id } as StoryStep;
  });
  return attemptsOf('w', story.toReversed(), claims).map((one) => `${one.number} ${one.outcome}`);
}

test('each claim is an attempt, also after a release or a retry', () => {
  const steps = [
    'added',
    'claimed 2',
    'released 2',
    'claimed 4',
    'failed 4',
    'retried',
    'claimed 7',
  ];
  expect(outcomes(3, ...steps)).toEqual(['3 running', '2 failed', '1 given back']);
});

test('a late result ends its attempt, and a later cancellation does not', () => {
  expect(outcomes(1, 'added', 'claimed 2', 'expired 2', 'completed 2')).toEqual(['1 completed']);
  expect(outcomes(1, 'added', 'claimed 2', 'failed 2', 'cancelled')).toEqual(['1 failed']);
  expect(outcomes(1, 'added', 'claimed 2', 'cancelled')).toEqual(['1 cancelled']);
});

test('an earlier item with the same id, and other items, have no attempts here', () => {
  const earlier = ['added', 'claimed 2', 'completed 2'];
  expect(outcomes(1, ...earlier, 'added', 'claimed 9', 'failed 8 other')).toEqual(['1 running']);
});

test('a story without its beginning counts back from the claims of the item', () => {
  expect(outcomes(40, 'failed 1', 'claimed 2', 'expired 2', 'claimed 4')).toEqual([
    '40 running',
    '39 lost',
  ]);
});
