/** Regenerates `docs/facts.md`: `npx tsx tools/make-facts-page.ts` */
import { writeFileSync } from 'node:fs';
import { factsPage } from './facts-page/facts-page.ts';

writeFileSync(new URL('../docs/facts.md', import.meta.url), factsPage());
