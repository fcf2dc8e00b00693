import { Command } from 'commander';
import { expect, test } from 'vitest';
import { applyValueRules } from '../../../src/cli/terminal/value-rules.ts';
import { addressesIn, outputOption } from '../../../src/cli/terminal/declare.ts';

test('quotes of an env file are no part of the addresses', () => {
  expect(addressesIn({ QUORATE_URL: '"http://a:1, http://b:2,"\r' })).toEqual([
    'http://a:1',
    'http://b:2',
  ]);
});

test('a choice counts in any letter case, and other words are still refused', () => {
  const program = new Command().exitOverride().configureOutput({ writeErr: () => undefined });
  const list = program.command('list').addOption(outputOption());
  applyValueRules(program);
  program.parse(['list', '-o', 'JSON'], { from: 'user' });
  expect(list.opts()).toEqual({ output: 'json' });
  expect(() => program.parse(['list', '-o', 'XML'], { from: 'user' })).toThrow('Allowed choices');
});
