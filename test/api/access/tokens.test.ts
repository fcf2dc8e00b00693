/** The file of tokens: what is accepted, and how each mistake is told without telling any token. */
import { createHash, randomBytes } from 'node:crypto';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { digestOf, parseTokens, TokenTable } from '../../../src/api/access/tokens.ts';

const SECRET = 'a-token-that-nobody-may-see';
const HASHED = createHash('sha256').update(SECRET).digest('hex');
const KEY = randomBytes(32);

function problemIn(text: string): string {
  const read = parseTokens(text);
  if (read.kind === 'tokens') throw new Error('expected a fault');
  return read.problem;
}

const entry = { actor: 'gpu-7', role: 'worker', token: SECRET };

test('a token may be listed as it is, or by its SHA-256', () => {
  for (const proof of [{ token: SECRET }, { token_sha256: HASHED }]) {
    const read = parseTokens(JSON.stringify([{ actor: 'gpu-7', role: 'worker', ...proof }]));
    expect(read).toEqual({
      kind: 'tokens',
      credentials: [{ actor: 'gpu-7', role: 'worker', digest: digestOf(SECRET) }],
    });
  }
});

test.each([
  ['no JSON', `[{"token": "${SECRET}",`, 'is not JSON'],
  ['a comma too many', `[\n${JSON.stringify(entry)},\n]`, 'at line 3: a comma follows'],
  ['no list', JSON.stringify(entry), 'is a JSON list'],
  ['an empty list', '[]', 'empty list'],
  ['an unknown role', JSON.stringify([{ ...entry, role: SECRET }]), 'entry 1, role: is one of'],
  ['no actor', JSON.stringify([entry, { role: 'worker', token: SECRET }]), 'entry 2, actor'],
  ['an actor of the cluster', JSON.stringify([{ ...entry, actor: 'duty' }]), 'only the cluster'],
  ['a short token', JSON.stringify([{ ...entry, token: 'short' }]), 'at least 16 characters'],
  ['no proof', JSON.stringify([{ actor: 'a', role: 'admin' }]), 'either token or token_sha256'],
  ['both proofs', JSON.stringify([{ ...entry, token_sha256: HASHED }]), 'either token or'],
  ['a token twice', JSON.stringify([entry, { ...entry, actor: 'b' }]), 'the same token at entry 2'],
])('%s is a fault that names the place and no token', (_what, text, expected) => {
  const problem = problemIn(text);
  expect(problem).toContain(expected);
  expect(problem).not.toContain(SECRET);
});

test('whatever the file holds, a fault quotes none of it', () => {
  const member = fc.constantFrom('token', 'token_sha256', 'actor', 'role', SECRET);
  const file = fc.array(fc.dictionary(member, fc.constantFrom(SECRET, `${SECRET}\n`, 7)));
  fc.assert(
    fc.property(file, (entries) => {
      expect(problemIn(JSON.stringify(entries))).not.toContain(SECRET);
    }),
    { seed: 7 },
  );
});

test('a table finds the tokens it holds, and no others', () => {
  const text = fc.string({ minLength: 1, maxLength: 40 });
  fc.assert(
    fc.property(fc.uniqueArray(text, { minLength: 2, maxLength: 20 }), ([other, ...tokens]) => {
      const credentials = tokens.map((token, place) => ({
        actor: `a${place}`,
        role: 'reader' as const,
        digest: digestOf(token),
      }));
      const table = new TokenTable(credentials, KEY);
      for (const [place, token] of tokens.entries()) {
        const found = table.find(token);
        expect(found?.actor).toBe(`a${place}`);
        expect(table.findByMark(String(found?.mark))).toBe(found);
      }
      expect(table.find(String(other))).toBeUndefined();
    }),
    { seed: 7 },
  );
});
