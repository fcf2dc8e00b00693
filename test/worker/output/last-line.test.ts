import { array, assert, constantFrom, integer, property, string } from 'fast-check';
import { expect, it } from 'vitest';
import { LastLine } from '../../../src/worker/output/last-line.ts';
import { LineTail } from '../../../src/worker/output/line-tail.ts';

it('keeps the end of an output, whatever it is made of', () => {
  const chunks = array(string({ unit: 'binary-ascii', maxLength: 9 }), { maxLength: 30 });
  const keepsEnd = (max: number, parts: readonly string[]): void => {
    const tail = new LineTail(max);
    for (const part of parts) tail.add(Buffer.from(part));
    expect(tail.bytes.toString()).toBe(parts.join('').slice(-max));
  };
  assert(property(integer({ min: 1, max: 20 }), chunks, keepsEnd));
});

it('finds the same last line however the bytes are split into chunks', () => {
  // The second byte of "à" is a space in Latin-1.
  const output = string({ unit: constantFrom('a', 'à', '{', ' ', '\r', '\n'), maxLength: 30 });
  const findsLine = (text: string, size: number): void => {
    const [last, bytes] = [new LastLine(100), Buffer.from(text)];
    for (let at = 0; at < bytes.length; at += size) last.add(bytes.subarray(at, at + size));
    const line = text
      .trimEnd()
      .split(/[\r\n]/)
      .at(-1)!
      .trim();
    expect(last.line).toMatchObject({ text: line, isCut: false, opensObject: line[0] === '{' });
  };
  assert(property(output, integer({ min: 1, max: 8 }), findsLine), { numRuns: 500 });
});
