import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { plainText } from '../../../src/worker/output/job-text.ts';
import { formatJson } from '../../../src/base/terminal-text.ts';
import { JobLines, UNFINISHED_MS } from '../../../src/worker/output/job-lines.ts';
import { parseProgress } from '../../../src/worker/output/progress-file.ts';
import { Redactor } from '../../../src/worker/output/secrets.ts';
import { VirtualClock } from '../../support/virtual-clock.ts';

const TOKEN = 'a-made-up-access-token';
const CONTROL = /[^\P{Cc}\n\t]/u;

function open() {
  const clock = new VirtualClock();
  const seen = { text: '' };
  const emit = (text: string): void => void (seen.text += text);
  return { clock, seen, lines: new JobLines({ clock, redactor: new Redactor({}, TOKEN), emit }) };
}

function linesOf(chunks: readonly Uint8Array[]): string {
  const { seen, lines } = open();
  for (const chunk of chunks) lines.add(Buffer.from(chunk));
  lines.flush();
  return seen.text;
}

test.each([
  ['colours', '\u001B[1;32mok\u001B[0m\tdone\n', 'ok\tdone\n'],
  ['a redrawn bar', '\r 10%\r 55%\r100%\nnext\n', '100%\nnext\n'],
  ['a bar that erases itself', '\r55%\r   \r\n', '55%\n'],
  ['a bar of Keras', '1/2\b\b\b\r2/2\n', '2/2\n'],
  ['Windows line ends', 'a\r\n\r\nb\r\n', 'a\n\nb\n'],
  ['a title and a link', '\u001B]0;x\u0007\u001B]8;;http://a\u001B\\a\u001B]8;;\u001B\\\n', 'a\n'],
  ['C1 codes', '\u009B2Ja\u0085b\n', 'a\\u0085b\n'],
  ['a reversal of direction', 'é\u202E\u007F\n', 'é\\u202e\\u007f\n'],
  ['a secret', `token=${TOKEN}.`, `token=${'*'.repeat(TOKEN.length)}.\n`],
])('cleans %s, wherever the chunks end', (_name, printed, expected) => {
  const bytes = Buffer.from(printed);
  for (let at = 0; at <= bytes.length; at++)
    expect(linesOf([bytes.subarray(0, at), bytes.subarray(at)])).toBe(expected);
});

test('any bytes become lines without control characters, which a second cleaning leaves alone', () => {
  const byte = fc.oneof(fc.nat(255), fc.constantFrom(0x1b, 0x5b, 0x5d, 0x0d, 0x0a, 0xc2, 0x9b));
  fc.assert(
    fc.property(fc.array(fc.array(byte)), (chunks) => {
      const text = linesOf(chunks.map((chunk) => Uint8Array.from(chunk)));
      expect(text).not.toMatch(CONTROL);
      expect(text).toMatch(/^$|\n$/);
      expect(plainText(text)).toBe(text);
    }),
    { seed: 1 },
  );
});

test('a bar without an end gives one line in each interval', async () => {
  const { clock, seen, lines } = open();
  for (let step = 1; step <= 20; step++) {
    lines.add(Buffer.from(`\rstep ${step}`));
    await clock.advance(UNFINISHED_MS / 10);
  }
  lines.add(Buffer.from('\n'));
  expect(seen.text).toBe('step 10\nstep 20\n');
});

test('a secret stays masked if the job pauses in the middle of it', async () => {
  const { clock, seen, lines } = open();
  lines.add(Buffer.from(`is ${TOKEN.slice(0, 9)}`));
  await clock.advance(UNFINISHED_MS);
  lines.add(Buffer.from(`${TOKEN.slice(9)}\n`));
  expect(seen.text).toBe(`is \n${'*'.repeat(TOKEN.length)}\n`);
});

test('an endless line is broken, and an endless bar is not', () => {
  const chunks = (text: string) => Array.from({ length: 20 }, () => Buffer.alloc(65_536, text));
  const broken = linesOf(chunks('x')).split('\n');
  expect(broken.join('')).toHaveLength(20 * 65_536);
  expect(broken.length).toBeGreaterThan(3);
  expect(linesOf(chunks('\r50%'))).toBe('50%\n');
});

test('JSON keeps its value without carrying a control character', () => {
  const value = { error: 'a\n\u009B2J\u007F\u2028' };
  expect(formatJson(value, 2)).not.toMatch(CONTROL);
  expect(JSON.parse(formatJson(value, 2))).toEqual(value);
});

test.each([
  ['40% epoch 4', 0.4, 'epoch 4'],
  ['12.5 %', 0.125, ''],
  ['4/10 shards', 0.4, '4/10 shards'],
  ['0.25 loading', 0.25, 'loading'],
  ['1e-05', 0.000_01, ''],
  ['1', 1, ''],
  ['1 file left', null, '1 file left'],
  ['0 errors', null, '0 errors'],
  ['0/0', null, '0/0'],
  ['2030/01/31 is next', null, '2030/01/31 is next'],
  ['loading', null, 'loading'],
])('the progress line %s', (line, fraction, message) => {
  expect(parseProgress(line)).toEqual({ fraction, message });
});
