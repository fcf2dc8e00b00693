/** How files of items are read, as people and spreadsheets save them. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { Faults } from '../../../../src/cli/service/submit/faults.ts';
import { type Reading, readItems } from '../../../../src/cli/service/submit/items.ts';
import { orderItems } from '../../../../src/cli/service/submit/order.ts';
import { readSource } from '../../../../src/cli/service/submit/source.ts';
import { temporaryDirectory } from '../../log/written-directory.ts';

async function read(content: string | Buffer, options: Partial<Reading> = {}) {
  const path = join(await temporaryDirectory(), 'f');
  await writeFile(path, content);
  const faults = new Faults('f');
  const reading = { defaults: {}, onProgress: () => undefined, ...options };
  const { items } = await readItems(await readSource(path, faults), reading, faults);
  const ordered = orderItems(items, faults);
  faults.throwIfAny();
  return ordered.map(({ item }) => item);
}

async function faultsIn(content: string | Buffer): Promise<readonly string[]> {
  const error = (await read(content).catch((thrown: unknown) => thrown)) as Error;
  return error.message.split('\n').slice(1);
}

const ITEMS = [
  { work_id: 'a', max_attempts: 2, config: { lr: 0.001, name: 'Zoë, "first"' } },
  { work_id: 'b', depends_on: ['a'], config: { lr: 1234.5 } },
];
const HEADER = 'id,attempts,after,config.lr,config.name';
const ROWS = 'a,2,,0.001,"Zoë, ""first"""\nb,,a,1234.5,\n';
const CSV = `${HEADER}\n${ROWS}`;
const GERMAN =
  'id;attempts;after;config.lr;config.name\na;2;;1,00E-03;Zoë, "first"\nb;;a;1234,5;\n';
const LINES = ITEMS.map((item) => JSON.stringify(item));

test.each<[string, string | Buffer]>([
  ['CSV', CSV],
  ['a byte order mark and CRLF', `\uFEFF${CSV.replaceAll('\n', '\r\n')}`],
  ['semicolons and decimal commas', GERMAN],
  ['sep=', `sep=;\n${GERMAN}`],
  ['UTF-16 with tabs', Buffer.from(`\uFEFF${GERMAN.replaceAll(';', '\t')}`, 'utf16le')],
  ['other names', `Work ID , Max-Attempts,dependsOn,CONFIG.lr,Config.name\n${ROWS}`],
  ['a title and empty rows', `Sweep "7,,\n,,,,\n${HEADER}\n\n-,-,-,-,-\n${ROWS},,,,\n`],
  ['two joined files', `${HEADER}\n${ROWS.replace('\n', `\n\uFEFF${HEADER}\n`)}`],
  ['pandas', `,${HEADER}\n0,a,2.0,,0.001,"Zoë, ""first"""\n1,b,NaN,['a'],1234.5,\n`],
  ['JSON lines', `# sweep\n${LINES.join('\r\n\r\n')}`],
  ['a JSON list', JSON.stringify(ITEMS, null, 2)],
  ['the body of a batch', JSON.stringify({ items: ITEMS })],
  ['the output of jq', ITEMS.map((item) => JSON.stringify(item, null, 2)).join('\n')],
  ['a dependency below its dependent', LINES.toReversed().join('\n')],
])('%s gives the same items', async (_, content) => {
  expect(await read(content)).toEqual(ITEMS);
});

test('columns take what their options take, and the options are defaults', async () => {
  const defaults = {
    queue: 'q',
    priority: 7,
    config: { a: { b: 1, c: 1 } },
    requires: { cpu_milli: 1 },
  };
  const csv =
    'id;gpu;memory;timeout;priority;not on;config.a.b\nw;8xH100;1,5 GiB;1:30:00;9;n1 n2;2';
  expect(await read(csv, { defaults })).toEqual([
    {
      work_id: 'w',
      queue: 'q',
      priority: 9,
      timeout_seconds: 5400,
      excluded_nodes: ['n1', 'n2'],
      config: { a: { b: 2, c: 1 } },
      requires: { cpu_milli: 1, gpu_models: ['H100'], min_gpus: 8, memory_mib: 1536 },
    },
  ]);
});

describe('a cell of config', () => {
  const valueOf = async (cell: string, options?: Partial<Reading>, column = 'config.x') =>
    (await read(`id,${column}\nw,${cell}`, options))[0]?.config?.['x'];

  test.each([
    ['1e-3', 0.001],
    ['−2', -2],
    ['－０．５', -0.5],
    ['TRUE', true],
    ['"[1, 2]"', [1, 2]],
    ['"0,001"', 0.001],
    ['="12"', '12'],
    ...[
      '007',
      '10²',
      '第１',
      '1234e56',
      '12345678901234567890',
      '10.100.200.250',
      '[ -f x ]',
      '1e-999',
    ].map((text) => [text, text] as const),
  ] as const)('%s is %j', async (cell, value) => {
    expect(await valueOf(cell)).toEqual(value);
  });

  test('that may be a list or a number needs an option or a suffix', async () => {
    await expect(valueOf('"128,256"')).rejects.toThrow(/f:2: config.x is "128,256": .*--decimal/);
    await expect(valueOf('"0,1"')).rejects.toThrow(/two ways/);
    await expect(read('id;config.x\nw;1.000')).rejects.toThrow(/two ways/);
    expect(await valueOf('"128,256"', { decimal: 'point' })).toBe(128_256);
    expect(await valueOf('"128,256"', { decimal: 'comma' })).toBe(128.256);
    expect(await valueOf('"128,256"', {}, 'config.x:text')).toBe('128,256');
  });
});

describe('a time', () => {
  test.each([
    '2030/01/31 20:05',
    '31.01.2030 20:05:00',
    '1/31/30 8:05 PM',
    '31/1/2030 20:05',
    '31-Jan-30 20:05',
    'Thursday, January 31, 2030 8:05 pm',
    String(new Date(2030, 0, 31, 20, 5).getTime() / 1000),
  ])('may be written %s', async (cell) => {
    const [item] = await read(`id;not_before\nw;${cell}`);
    expect(item?.not_before).toBe(new Date(2030, 0, 31, 20, 5).getTime());
  });

  test('takes the order of day and month from other rows, and never guesses it', async () => {
    const [item] = await read('not_before\n1/2/2030\n13/2/2030');
    expect(item?.not_before).toBe(new Date(2030, 1, 1).getTime());
    expect(await faultsIn('not_before\n1/2/2030')).toEqual([expect.stringMatching(/come first/)]);
  });
});

describe('every fault is named with its line', () => {
  const matching = (...forms: readonly RegExp[]) =>
    forms.map((form) => expect.stringMatching(form));

  test('in CSV', async () => {
    const csv = [
      'id,priorty,attempts,after,config.note',
      'a,,x,,"two\r\nlines"',
      'a,,0,,',
      'b,,1,c,',
      'c,,1,b,\u001B[2J,more',
      'd,',
      'e,,,e,#REF!',
      'f,,,f,',
      'g,,,,"open',
    ];
    expect(await faultsIn(csv.join('\r\n'))).toEqual(
      matching(
        /^f:1: column "priorty": .* write priority/,
        /^f:2: attempts is "x"/,
        /^f:4: max_attempts is 0: .*at least 1/,
        /^f:4: line 2 also has the id "a"/,
        /^f:6: "more" has no column/,
        /^f:7: the row has 2 of 5 cells/,
        /^f:8: config.note is "#REF!"/,
        /^f:9: f waits for itself/,
        /^f:10: a quote is not closed/,
      ),
    );
  });

  test('in JSON lines', async () => {
    const lines = [
      '{"id":"a"',
      '{"config":{"n":12345678901234567891}}',
      '{"lr":1}',
      '"w"',
      '{"id":"a","work_id":"b"}',
    ];
    expect(await faultsIn(lines.join('\n'))).toEqual(
      matching(
        /^f:1: /,
        /^f:2: .*lose digits/,
        /^f:3: .*config\.lr/,
        /^f:4: .*no item/,
        /^f:5: .*twice/,
      ),
    );
  });

  test('in a JSON list', async () => {
    expect(await faultsIn('[\n {"priority": 101},\n {\n  "id": "a",\n }\n]')).toEqual(
      matching(/^f:2: priority is 101/, /^f:5: a comma follows/),
    );
  });

  test.each<[string | Buffer, RegExp]>([
    ['', /^f:1: there are no items/],
    ['a,b\n1,2', /^f:1: no column of an item/],
    ['id,config.a\nw1,"x\nw2,"y"\n', /^f:2: a quote is not closed/],
    ['id,priority\nw1,20\nTotal,20', /^f:3: .*totals/],
    [Buffer.from('id,config.a\nw,Zoë', 'latin1'), /^f:2: the text is not UTF-8/],
    [Buffer.from('PK\u0003\u0004'), /workbook/],
    ['[{"id":"a"},\n{"id":', /^f:2: /],
  ])('in %j', async (content, fault) => {
    expect(await faultsIn(content)).toEqual(matching(fault));
  });
});

test('a derived id depends on the content of its row and on the key alone', async () => {
  const idsOf = async (content: string, key?: string) =>
    (await read(content, { key })).map(({ work_id }) => work_id);
  const [one, twin, other] = await idsOf('config.a,config.b\n1,2\n1,2\n3,4');
  expect(one).toBe('41e08e580b9779387c63');
  expect(twin).toBe(`${one}-2`);
  expect(await idsOf('{"config":{"b":4,"a":3}}\n{"config.a":1,"config.b":2}')).toEqual([
    other,
    one,
  ]);
  expect(await idsOf('config.a,config.b\n1,2', 'again')).not.toEqual([one]);
});
