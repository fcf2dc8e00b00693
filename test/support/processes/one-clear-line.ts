/** A node that fails must print the cause exactly once, as plain text and without a stack trace. */
import { expect } from 'vitest';

export function expectOneClearLine(output: string, words: RegExp): void {
  const lines = output.split('\n').filter((line) => !line.startsWith('{'));
  expect(output).toMatch(words);
  expect(lines.filter((line) => words.test(line))).toHaveLength(1);
  expect(lines.filter((line) => /^\s+at /.test(line))).toEqual([]);
}
