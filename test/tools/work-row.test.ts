import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { generateWorkRow, WORK_ROW_PATH } from '../../tools/work-row.ts';

test('the generated code is current (npx tsx tools/make-work-row.ts)', async () => {
  expect(readFileSync(WORK_ROW_PATH, 'utf8')).toBe(await generateWorkRow());
});
