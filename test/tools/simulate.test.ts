/** The command-line options of the simulator. */
import { CommanderError } from 'commander';
import { expect, test } from 'vitest';
import { repeatCommand, parseOptions } from '../../tools/simulate/options.ts';

/** Returns the usage error or help text for these arguments. */
function refusal(...words: readonly string[]): string {
  let said = '';
  try {
    parseOptions(words, (text) => (said += text));
  } catch (error) {
    expect(error).toBeInstanceOf(CommanderError);
    return said;
  }
  throw new Error('it was taken');
}

test('one seed, the number of nodes, the minutes and the faults are parsed', () => {
  const simulation = parseOptions(
    '--seed 42 --nodes 3 --minutes 2 --faults crash,partition'.split(' '),
  );
  expect(simulation).toMatchObject({ kind: 'whole', seed: 42 });
  expect(simulation.wanted).toEqual({
    nodes: 3,
    voters: undefined,
    milliseconds: 120_000,
    faults: ['crash', 'partition'],
  });
  expect(parseOptions(['--faults', 'all']).wanted.faults).toBeUndefined();
});

test('whole nodes or cores are simulated, with voters as wanted', () => {
  expect(parseOptions(['--nodes', 'core', '--voters', '5'])).toMatchObject({
    kind: 'core',
    wanted: { voters: 5, nodes: undefined },
  });
  expect(parseOptions([])).toMatchObject({ kind: 'whole', from: 1, seeds: 50, fresh: 0 });
});

test('the tier of a build has fresh seeds, too; a number of seeds has none', () => {
  const build = parseOptions(['--tier', 'build']);
  expect(build.seeds).toBeGreaterThanOrEqual(100);
  expect(build.fresh).toBeGreaterThan(0);
  expect(parseOptions(['--tier', 'build', '--seeds', '7'])).toMatchObject({ seeds: 7, fresh: 0 });
});

test.each([
  [['--faults', 'crash,earthquake'], 'no such fault of whole nodes: earthquake; there are all,'],
  [['--nodes', 'core', '--faults', 'jobs'], 'no such fault of cores: jobs; there are all,'],
  [['--faults', 'crash,,reset'], 'Names separated by commas are wanted'],
  [['--nodes', '12'], '1 to 11'],
  [['--nodes', '0'], '1 to 11'],
  [['--minutes', '0'], 'A positive number is wanted'],
  [['--seed', 'one'], 'A whole number is wanted'],
  [['--seed', '1', '--from', '2'], "'--seed <s>' cannot be used with option '--from <seed>'"],
  [['--seeds', '0'], 'At least 1'],
])('%j is refused with a hint', (words, expected) => {
  expect(refusal(...words)).toContain(expected);
});

test('the help has examples and every kind of fault', () => {
  const help = refusal('--help');
  expect(help).toContain('--seed 42 --nodes 3 --minutes 2 --faults all');
  expect(help).toContain('power_cut');
});

test.each([
  ['--nodes 4 --minutes 0.2 --faults crash,reset'],
  ['--nodes core --voters 5'],
  ['--tier build'],
  [''],
])('the command that repeats a seed of "%s" has the same options', (words) => {
  const simulation = parseOptions(words.split(' ').filter((word) => word !== ''));
  const command = repeatCommand(simulation, 99);
  expect(command).toMatch(/^npm run simulate -- --seed 99/);
  expect(parseOptions(command.split(' ').slice(4))).toMatchObject({
    seed: 99,
    kind: simulation.kind,
    wanted: simulation.wanted,
  });
});
