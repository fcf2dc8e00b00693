/** Regenerates the functions that list the columns of an item: `npx tsx tools/make-work-row.ts` */
import { writeFileSync } from 'node:fs';
import { generateWorkRow, WORK_ROW_PATH } from './work-row.ts';

writeFileSync(WORK_ROW_PATH, await generateWorkRow());
