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

test('the token of a machine has no role, also if its entry loses the name of the machine', async () => {
  const { out } = await quorate(['token', 'new', '--node', 'gpu-7', '-o', 'json']);
  const { entry } = JSON.parse(out) as { entry: object };
  expect(parseTokens(JSON.stringify([entry]))).toMatchObject({
    credentials: [{ actor: 'machine/gpu-7', role: null, node: 'gpu-7' }],
  });
  expect(parseTokens(JSON.stringify([{ ...entry, node: undefined }])).kind).toBe('fault');
  expect(parseTokens(JSON.stringify([{ ...entry, role: 'admin' }])).kind).toBe('fault');
});

test('an actor labels the token of a machine, and cannot imitate one', async () => {
  const words = ['token', 'new', '--node', 'gpu-7', '--actor', 'rented', '--role', 'worker'];
  const { entry } = JSON.parse((await quorate([...words, '-o', 'json'])).out) as { entry: object };
  expect(parseTokens(JSON.stringify([entry]))).toMatchObject({
    credentials: [{ actor: 'rented/gpu-7', role: null }],
  });
  const imitation = { ...entry, node: undefined, actor: 'rented/gpu-7', role: 'worker' };
  expect(parseTokens(JSON.stringify([imitation])).kind).toBe('fault');
});

test.each([
  [[], '--node'],
  [['--role', 'worker'], '--actor'],
  [['--node', 'gpu/7'], 'letters, digits'],
  [['--node', 'gpu-7', '--role', 'admin'], 'leave out --role or --node'],
  [['--actor', 'gpu-7'], '--role'],
  [['--actor', 'gpu-7', '--role', 'boss'], 'reader, worker, operator, admin'],
  [['--actor', 'gpu 7', '--role', 'worker'], 'letters, digits'],
  [['--actor', 'engine', '--role', 'worker'], 'only the cluster itself uses'],
])('%j is refused with what it takes', async (options, expected) => {
  const { exit, err } = await quorate(['token', 'new', ...options]);
  expect(exit).toBe(EXIT.usage);
  expect(err).toContain(expected);
});
