import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { JSON_DEPTH_MAX, readJson } from '../../src/base/json.ts';

test('what is within bounds is read as it is', () => {
  fc.assert(
    fc.property(fc.jsonValue({ maxDepth: 10 }), (value) => {
      const text = JSON.stringify(value);
      fc.pre(!text.includes('__proto__'));
      expect(readJson(text)).toEqual({ kind: 'json', value: JSON.parse(text) });
    }),
  );
});

test('no text makes it throw', () => {
  fc.assert(
    fc.property(fc.string(), (text) => {
      expect(['json', 'malformed']).toContain(readJson(text).kind);
    }),
  );
});

test.each([
  ['arrays', '[', ']'],
  ['objects', '{"a":', '}'],
])('%s are read down to the last level allowed, and no deeper', (_what, open, close) => {
  const nested = (levels: number): string => `${open.repeat(levels)}1${close.repeat(levels)}`;
  expect(readJson(nested(JSON_DEPTH_MAX)).kind).toBe('json');
  expect(readJson(nested(JSON_DEPTH_MAX + 1)).kind).toBe('malformed');
  expect(readJson(nested(100_000)).kind).toBe('malformed');
});

test.each(['1e400', '{"a":[1,-1e999]}'])('a number that does not fit is refused: %s', (text) => {
  expect(readJson(text)).toMatchObject({
    kind: 'malformed',
    detail: 'a number beyond ±1.8e308; send it as a string',
  });
});

test.each(['{"__proto__":{"a":1}}', '{"a":[{"__proto__":1}]}', '{"\\u005f_proto__":1}'])(
  'a prototype cannot be smuggled in: %s',
  (text) => {
    expect(readJson(text)).toMatchObject({
      kind: 'malformed',
      detail: 'a member named __proto__; rename it',
    });
  },
);

test.each([
  ['{"a":[1,{"b":1,"c":"]\\",","b" :2}]}', ['a', 1, 'b'], 'comes twice'],
  ['{"a":1,"\\u0061":2}', ['a'], 'comes twice'],
  ['{"a":[[0,0],"x",-1e400]}', ['a', 2], 'beyond'],
  [`{"a":${'9'.repeat(400)}}`, ['a'], 'beyond'],
  ['{"a":{"b":0.5E-400}}', ['a', 'b'], 'would become 0'],
  ['{"loss":NaN}', [], 'send null or a string'],
  ['{"a":1,}', [], 'no comma before }'],
  [' \n', [], 'empty'],
])('%s is refused with its place and cause', (text, path, cause) => {
  expect(readJson(text)).toEqual({
    kind: 'malformed',
    path,
    detail: expect.stringContaining(cause),
  });
});

test('the search for a fault finds none in a right text', () => {
  fc.assert(
    fc.property(fc.jsonValue({ maxDepth: 10 }), (value) => {
      const text = `[1e-300,0e-999,"1e-999",{"a":{"a":1}},{"a":2},${JSON.stringify(value)}]`;
      fc.pre(!text.includes('__proto__'));
      expect(readJson(`\ufeff${text}`)).toEqual({ kind: 'json', value: JSON.parse(text) });
    }),
  );
});
