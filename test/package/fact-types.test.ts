/** Users' programs, compiled against the declarations of the built package. */
import { execFile } from 'node:child_process';
import { mkdir, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ALL_FACTS } from '../../src/projections/registry.ts';
import { temporaryFolder } from '../support/folder.ts';

const PROJECT = join(import.meta.dirname, '..', '..');

/** What programs could do with facts while those had no types. It compiles against release 0.3.0. */
const RELEASED_PROGRAM = `
import { connect, type LogEntry, type Written } from 'quorate';

const quorate = connect('');
declare const wanted: string;
declare function use(...values: unknown[]): void;

function handle({ facts }: LogEntry | Written): void {
  for (const fact of facts) if (fact.type === 'work_failed') use(fact.token as string);
}

for await (const entry of quorate.subscribe({ types: ['fail_work'] })) {
  handle(entry);
  const loose: { type: string; [field: string]: unknown }[] = entry.facts;
  entry.facts.filter(({ type }) => [wanted].includes(type) || type.startsWith('work_'));
  use(loose, entry.facts as { type: string; work_id: string }[], entry.facts[0]?.['result']);
  for (const fact of entry.facts) {
    use(fact['work_id'], fact.status === 'anything', fact.of_no_fact, fact[wanted]);
    use(fact.type === wanted, fact.token as string, fact as { type: string; size: number });
    const { type, work_id, ...rest } = fact;
    use(type, String(work_id), rest);
    switch (fact.type) {
      case 'work_completed':
        use(fact.job_id, fact.work_id as string, fact.result as { loss: number });
        break;
      case 'of_a_newer_node':
        use(fact.size, typeof fact.work_id === 'string' && fact.work_id.length);
        break;
      default:
        use(fact.work_id);
    }
    fact.seen = true;
  }
}

let written = await quorate.work.cancel('w1');
written = await quorate.work.retry('w1');
handle(written);
use(written.facts.find(({ type }) => type === 'work_retried')?.['status']);

const facts = [{ type: 'work_completed', work_id: 'w1' }, { type: wanted }];
handle({ index: 1, term: 1, outcome: 'applied', facts });
export const fixture: Pick<LogEntry, 'facts'> = { facts };
`;

const TYPED_PROGRAM = `
import type { Fact, FactOfType, FactPattern, FactType, LogEntry, OpenFact } from './node_modules/quorate/dist/client/calls/types.js';

export const names: Record<FactType, true> = {
  ${[...ALL_FACTS.keys()].map((type) => `${type}: true`).join(', ')}
};
export const patterns: FactPattern[] = ['work_failed', 'lock_*', 'lock_wait_*', '*_failed', '*'];
// @ts-expect-error
export const misspelt: FactPattern = 'work_faild';
// @ts-expect-error
export const unmatched: FactPattern = 'lokc_*';

export function errorsOf({ facts }: LogEntry<Fact>): string[] {
  const failed: FactOfType<'work_failed'>[] = facts.filter((fact) => fact.type === 'work_failed');
  // @ts-expect-error
  facts.filter((fact) => fact.type === 'work_faild');
  // @ts-expect-error
  failed.map((fact) => fact.eror);
  return failed.map(({ error }) => error);
}

export function describe(fact: OpenFact): string {
  if (fact.type === 'work_failed') return fact.error + fact.token.toFixed() + fact.status.length;
  if (fact.type === 'log_sealed') return fact.actor;
  // @ts-expect-error A long entry has the result only in its data.
  if (fact.type === 'work_completed') return String(fact.result['loss']);
  // @ts-expect-error
  if (fact.type === 'lock_acquired') return fact.token;
  return fact.type;
}
`;

const SETTINGS = {
  compilerOptions: {
    module: 'nodenext',
    target: 'es2022',
    strict: true,
    noEmit: true,
    skipLibCheck: true,
    types: ['node'],
    typeRoots: [join(PROJECT, 'node_modules', '@types')],
  },
  files: ['program.mts'],
};

/** Returns what the compiler prints. */
async function compile(program: string): Promise<string> {
  const folder = await temporaryFolder();
  await mkdir(join(folder, 'node_modules'));
  await symlink(PROJECT, join(folder, 'node_modules', 'quorate'));
  await writeFile(join(folder, 'program.mts'), program);
  await writeFile(join(folder, 'tsconfig.json'), JSON.stringify(SETTINGS));
  return new Promise((resolve) => {
    execFile(join(PROJECT, 'node_modules', '.bin', 'tsc'), ['-p', folder], (error, stdout) =>
      resolve(`${stdout}${error?.message ?? ''}`),
    );
  });
}

test('a program that was written for untyped facts still compiles', async () => {
  expect(await compile(RELEASED_PROGRAM)).toBe('');
});

test('facts narrow by type, and a misspelt name does not compile', async () => {
  expect(await compile(TYPED_PROGRAM)).toBe('');
});
