import { expect, test } from 'vitest';
import { parseTokens, TokenTable } from '../../../src/api/access/tokens.ts';
import { EXIT } from '../../../src/cli/terminal/exit.ts';
import { quorate } from '../command.ts';

test('a new token is accepted by whoever adds the entry that is printed with it', async () => {
  const words = ['token', 'new', '--actor', 'gpu-7', '--role', 'worker', '-o', 'json'];
  const { exit, out } = await quorate(words);
  expect(exit).toBe(EXIT.fine);
  const { token, entry } = JSON.parse(out) as { token: string; entry: object };
  const read = parseTokens(JSON.stringify([entry]));
  if (read.kind === 'fault') throw new Error(read.problem);
  const table = new TokenTable(read.credentials, Buffer.alloc(32));
  expect(table.find(token)).toMatchObject({ actor: 'gpu-7', role: 'worker' });
  expect(JSON.stringify(entry)).not.toContain(token);
});

test.each([
  [['--actor', 'gpu-7'], '--role'],
  [['--actor', 'gpu-7', '--role', 'boss'], 'reader, worker, operator, admin'],
  [['--actor', 'gpu 7', '--role', 'worker'], 'letters, digits'],
  [['--actor', 'engine', '--role', 'worker'], 'only the cluster itself uses'],
])('%j is refused with what it takes', async (options, expected) => {
  const { exit, err } = await quorate(['token', 'new', ...options]);
  expect(exit).toBe(EXIT.usage);
  expect(err).toContain(expected);
});
