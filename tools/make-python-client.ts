/** Writes the generated files of the Python client anew: `npx tsx tools/make-python-client.ts` */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { generateFiles, PACKAGE } from './python-client/generated-files.ts';

for (const [name, text] of Object.entries(generateFiles()))
  writeFileSync(join(PACKAGE, name), text);
