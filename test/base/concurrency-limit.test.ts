import { setImmediate as turn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { ConcurrencyLimit, type Urgency } from '../../src/base/concurrency-limit.ts';

/** Work that ends when it is told to, and says when it begins. */
function stage(openings: ConcurrencyLimit): {
  readonly began: string[];
  readonly ask: (name: string, urgency: Urgency) => Promise<string>;
  readonly prioritize: (name: string) => void;
  readonly end: (name: string) => void;
} {
  const began: string[] = [];
  const ends = new Map<string, () => void>();
  const asking = new Map<string, object>();
  const ask = (name: string, urgency: Urgency): Promise<string> =>
    openings.run(whoIs(name), urgency, async () => {
      began.push(name);
      await new Promise<void>((resolve) => ends.set(name, resolve));
      return name;
    });
  const whoIs = (name: string): object => {
    const who = asking.get(name) ?? {};
    asking.set(name, who);
    return who;
  };
  const prioritize = (name: string): void => openings.prioritize(whoIs(name));
  return { began, ask, prioritize, end: (name) => ends.get(name)?.() };
}

test('only so many run at once, and what is urgent goes before what is patient', async () => {
  const openings = new ConcurrencyLimit(2);
  const { began, ask, end } = stage(openings);
  const all = [ask('a', 'patient'), ask('b', 'patient'), ask('c', 'patient'), ask('d', 'urgent')];
  await turn();
  expect([began, openings.waiting]).toEqual([['a', 'b'], 2]);
  end('a');
  await turn();
  expect(began).toEqual(['a', 'b', 'd']);
  for (const name of ['b', 'd']) end(name);
  await turn();
  end('c');
  expect(await Promise.all(all)).toEqual(['a', 'b', 'c', 'd']);
});

test('who is waited for meanwhile goes before the patient; who runs already, or is unknown, is not hurried', async () => {
  const openings = new ConcurrencyLimit(1);
  const { began, ask, prioritize, end } = stage(openings);
  const all = ['a', 'b', 'c', 'd'].map((name) => ask(name, 'patient'));
  await turn();
  for (const name of ['a', 'd', 'd', 'e']) prioritize(name);
  expect(openings.waiting).toBe(3);
  for (const name of ['a', 'd', 'b', 'c']) {
    end(name);
    await turn();
  }
  expect(began).toEqual(['a', 'd', 'b', 'c']);
  expect(await Promise.all(all)).toEqual(['a', 'b', 'c', 'd']);
  expect(openings.waiting).toBe(0);
});

test('a turn that ends badly is passed on like any other', async () => {
  const openings = new ConcurrencyLimit(1);
  const bad = openings.run({}, 'patient', () => Promise.reject(new Error('torn')));
  const good = openings.run({}, 'patient', () => Promise.resolve('well'));
  await expect(bad).rejects.toThrow('torn');
  expect(await good).toBe('well');
});

test('background tasks that are held back begin when somebody waits for them, or after a resume', async () => {
  let isHeld = true;
  const openings = new ConcurrencyLimit(4, () => isHeld);
  const { began, ask, prioritize } = stage(openings);
  void Promise.all([ask('a', 'patient'), ask('b', 'patient'), ask('c', 'urgent')]);
  prioritize('b');
  await turn();
  expect(began).toEqual(['c', 'b']);
  isHeld = false;
  openings.resume();
  await turn();
  expect(began).toEqual(['c', 'b', 'a']);
});
