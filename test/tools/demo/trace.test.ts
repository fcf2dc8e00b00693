import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { readNodes } from '../../../tools/demo/trace.ts';
import { temporaryFolder } from '../../support/folder.ts';

const HEADER = 'sn,cpu_milli,memory_mib,gpu,model';
const NODES = [
  { name: 'a1', cpuMilli: 96000, memoryMib: 4096, gpus: 8, model: 'A100' },
  { name: 'a2', cpuMilli: 8000, memoryMib: 1024, gpus: 0, model: '' },
];

async function fileOf(text: string | Buffer): Promise<string> {
  const file = join(await temporaryFolder(), 'nodes.csv');
  await writeFile(file, text);
  return file;
}

test.each([
  ['commas', `${HEADER}\na1,96000,4096,8,A100\na2,8000,1024,0,\n`],
  ['semicolons', `${HEADER.replaceAll(',', ';')}\na1;96000;4096;8;A100\na2;8000;1024;0;\n`],
  ['tabs', `${HEADER.replaceAll(',', '\t')}\na1\t96000\t4096\t8\tA100\na2\t8000\t1024\t0\t\n`],
  ['quotes', `${HEADER}\n"a1","96000","4096","8","A100"\n"a2","8000","1024","0",""\n`],
  ['a byte order mark and spaces', `\uFEFF${HEADER}\n a1 , 96000,4096 ,8,A100\na2,8000,1024,0, \n`],
  ['another case', `SN,CPU milli,Memory-MiB,GPU,Model\na1,96000,4096,8,A100\na2,8000,1024,0,\n`],
  [
    'titles and empty rows',
    `Our nodes\n\n${HEADER}\na1,96000,4096,8,A100\n,,,,\na2,8000,1024,0,\n\n`,
  ],
  [
    'quotes and semicolons',
    `"${HEADER.replaceAll(',', '";"')}"\n"a1";96000;4096;8;"A100 "\n"a2";8000;1024;0;""\n`,
  ],
  ['mixed line ends', `${HEADER}\r\na1,96000,4096,8,A100\na2,8000,1024,0,\r\n`],
  ['zeros behind a point', `${HEADER}\na1,96000.0,4096,8,A100\na2,8000.00,1024,0,\n`],
  ['exact exponents', `${HEADER}\na1,9.6000E+04,4096,8,A100\na2,8.000E+03,1024,0,\n`],
  ['a separator behind every row', `${HEADER}\na1,96000,4096,8,A100,\na2,8000,1024,0,,\n`],
  [
    'UTF-16 without a mark',
    Buffer.from(`${HEADER}\na1,96000,4096,8,A100\na2,8000,1024,0,\n`, 'utf16le'),
  ],
  ['UTF-16', Buffer.from(`\uFEFF${HEADER}\na1,96000,4096,8,A100\na2,8000,1024,0,\n`, 'utf16le')],
])('a table with %s is read as the same table', async (_, text) => {
  expect(await readNodes(await fileOf(text))).toEqual(NODES);
});

test.each([
  ['thousands', `${HEADER}\na1,96.000,4096,8,A100\n`, ':2: cpu_milli is "96.000"'],
  ['rounded exponents', `${HEADER}\na1,9.65E+04,4096,8,A100\n`, ':2: cpu_milli is "9.65E+04"'],
  ['sums', `${HEADER}\na1,1,1,8,A100\nTotal,1,1,8,\n`, ':3: "Total" looks like a row of sums'],
  ['a cell too many', `${HEADER}\n\na1,96000,4096,8,A100,x\n`, ':3: 6 cells, but the header has 5'],
  ['a cell too few', `${HEADER}\na1,96000,4096,8\n`, ':2: 4 cells, but the header has 5; '],
  [
    'thousands that fill an empty last cell',
    `${HEADER}\na1,1,1,8,A100\na2,8,500,1024,0,\n`,
    ':3: 6 cells, but the header has 5; ',
  ],
  ['thousands in every row', `${HEADER}\na2,8000,1,024,0,\n`, ':2: gpu is 024, but model is "0"'],
  ['sums with a colon', `${HEADER}\na1,1,1,0,\nTotals:,1,1,0,\n`, ':3: "Totals:" looks like'],
  [
    'sums by another name',
    `${HEADER}\na1,1,1,8,A100\nAll,1,1,8,\n`,
    ':3: gpu is 8, but model is ""',
  ],
  ['names with a space', `${HEADER}\na 1,1,1,8,A100\n`, ':2: sn is "a 1"; write up to 128'],
  ['too many GPUs', `${HEADER}\na1,1,1,262144,A100\n`, ':2: gpu is 262144; write at most 1024'],
  ['open quotes', `${HEADER}\na1,1,1,8,"A100\n`, ':2: Quote Not Closed'],
  ['no bytes', '', ':1: the file is empty'],
  ['a row twice', `${HEADER}\na1,1,1,8,A100\n\na1,1,1,8,A100\n`, ':4: "a1" stands at '],
  ['a nameless row', `${HEADER}\n,96000,4096,8,A100\n`, ':2: sn is empty'],
  ['a missing column', `sn,cpu_milli,memory_mib,model\na1,1,1,A100\n`, 'the column gpu'],
  ['a column twice', `${HEADER},GPU\na1,1,1,8,A100,4\n`, ':1: two columns are called gpu'],
  ['Latin-1', Buffer.from(`${HEADER}\nzürich,1,1,8,A100\n`, 'latin1'), ':2: the text is not UTF-8'],
  ['no rows', `${HEADER}\n`, 'no rows below the header'],
])('%s are refused by file and line', async (_, text, message) => {
  const file = await fileOf(text);
  const failed = readNodes(file);
  await expect(failed).rejects.toThrow(message);
  await expect(failed).rejects.toThrow(file);
});
