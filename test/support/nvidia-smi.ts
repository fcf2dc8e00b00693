/**
 * A stand-in for `nvidia-smi`. It prints the formats that NVIDIA documents for `--query-gpu` with `--format=csv` and for
 * `-L`. It has not been compared with a real GPU.
 */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { temporaryFolder } from './folder.ts';

export interface FakeCard {
  readonly name?: string;
  /** `utilization.gpu`, `memory.used` and `memory.total`. */
  readonly usage?: string;
  /** The profiles of its MIG devices. */
  readonly mig?: readonly string[];
}

export function cardUuid(index: number): string {
  return `GPU-${index}932f937-d72c-4106-c12f-20bd9faed9f6`;
}

export function migUuid(card: number, device: number): string {
  return `MIG-${card}${device}84d736-a75f-5704-b66f-d2392939251f`;
}

const H100 = 'NVIDIA H100 80GB HBM3';

export function smiScript(cards: readonly FakeCard[]): string {
  const table = cards.map(
    ({ name = H100, usage = '0, 0, 81559' }, n) => `${n}, ${cardUuid(n)}, ${name}, ${usage}`,
  );
  const list = cards.flatMap(({ name = H100, mig = [] }, n) => [
    `GPU ${n}: ${name} (UUID: ${cardUuid(n)})`,
    ...mig.map((profile, m) => `  MIG ${profile}     Device  ${m}: (UUID: ${migUuid(n, m)})`),
  ]);
  return `case "$*" in
  -L) echo '${list.join('\n')}' ;;
  '--query-gpu=index,uuid,name,utilization.gpu,memory.used,memory.total --format=csv,noheader,nounits')
    echo '${table.join('\n')}' ;;
  *) echo 'Invalid combination of input arguments.'; exit 2 ;;
esac`;
}

/** Returns the environment of a machine with its own GPU records. Without a script it has no `nvidia-smi`. */
export async function gpuMachine(
  script?: string,
): Promise<Record<'PATH' | 'QUORATE_GPU_LOCK_DIR', string>> {
  const folder = await temporaryFolder();
  if (script !== undefined)
    await writeFile(join(folder, 'nvidia-smi'), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  return { PATH: folder, QUORATE_GPU_LOCK_DIR: join(folder, 'records') };
}
