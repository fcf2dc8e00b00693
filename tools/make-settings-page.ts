/** Regenerates `docs/settings.md`: `npx tsx tools/make-settings-page.ts` */
import { writeFileSync } from 'node:fs';
import { settingsPage } from './settings-page.ts';

writeFileSync(new URL('../docs/settings.md', import.meta.url), settingsPage());
