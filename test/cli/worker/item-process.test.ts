import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import { array, assert, integer, property, string } from 'fast-check';
import { describe, expect, it } from 'vitest';
import { runItem } from '../../../src/cli/worker/item-process.ts';
import { lastLineOf, LineTail } from '../../../src/cli/worker/line-tail.ts';
import type { ClaimedWork } from '../../../src/client/client.ts';

/** The fields that the command is given. */
const ITEM = {
  work_id: 'w1',
  work_type: 'training',
  queue: 'default',
  attempt: 2,
  token: 77,
  config: { steps: 3 },
} as unknown as ClaimedWork;

interface Surroundings {
  readonly signal?: AbortSignal;
  readonly gpus?: readonly number[];
  readonly env?: NodeJS.ProcessEnv;
}

async function run(
  script: string,
  { signal = new AbortController().signal, gpus = [], env = {} }: Surroundings = {},
): Promise<{ readonly result: object; readonly printed: string }> {
  const [stdout, stderr] = [new PassThrough(), new PassThrough()];
  const printed = text(stdout);
  stderr.resume();
  const command = {
    words: ['sh', '-c', script],
    env: { PATH: process.env['PATH'], ...env },
    variablesFor: (given: readonly number[]) => ({ CUDA_VISIBLE_DEVICES: given.join(',') }),
    graceMs: 200,
    stdout,
    stderr,
  };
  const result = await runItem(command, ITEM, { signal, gpus });
  stdout.end();
  return { result, printed: await printed };
}

describe('a command that is run for an item', () => {
  it('gives the JSON in its last line as result, and shows all that it prints', async () => {
    const { result, printed } = await run(`echo step 1; echo '{"loss": 0.12}'; echo`);
    expect(result).toEqual({ loss: 0.12 });
    expect(printed).toBe('step 1\n{"loss": 0.12}\n\n');
  });

  it('gives other text as output', async () => {
    expect((await run('echo /data/model.bin')).result).toEqual({ output: '/data/model.bin' });
    expect((await run('echo [1, 2]')).result).toEqual({ output: '[1, 2]' });
    expect((await run('true')).result).toEqual({});
  });

  it('keeps its result as text if a number would lose digits', async () => {
    const output = '{"seed": 9007199254740993}';
    expect((await run(`echo '${output}'`)).result).toEqual({ output });
  });

  it('reads the item from stdin and from its environment', async () => {
    const told = await run('cat');
    expect(told.result).toEqual(ITEM);
    const { result } = await run(
      'echo $QUORATE_WORK_ID $QUORATE_WORK_TYPE $QUORATE_WORK_QUEUE $QUORATE_WORK_ATTEMPT $QUORATE_WORK_TOKEN',
    );
    expect(result).toEqual({ output: 'w1 training default 2 77' });
  });

  it('gets the variables of its GPUs', async () => {
    const script = 'echo "$CUDA_VISIBLE_DEVICES"';
    expect((await run(script, { gpus: [0, 2] })).result).toEqual({ output: '0,2' });
  });

  it('fails with its exit code and the end of stderr', async () => {
    await expect(run('echo no such file >&2; exit 3')).rejects.toThrow('exit code 3\nno such file');
    await expect(run('kill -9 $$')).rejects.toThrow('ended by SIGKILL');
  });

  it('ends although something of it goes on in the background', async () => {
    const { result } = await run('sleep 30 & echo $!');
    const pid = Number((result as { output: string }).output);
    expect(process.kill(pid, 'SIGKILL')).toBe(true);
  });

  it('is killed with everything it started when it ignores SIGTERM', async () => {
    const controller = new AbortController();
    const script = `trap '' TERM; sh -c "trap '' TERM; sleep 30" & wait; sleep 30`;
    const running = run(script, { signal: controller.signal });
    controller.abort();
    await expect(running).rejects.toThrow(/ended by SIG(KILL|TERM)/);
  });

  it('refuses a last line that is too long for a result', async () => {
    const running = run('head -c 300000 /dev/zero | tr "\\0" x');
    await expect(running).rejects.toMatchObject({ failure: { retryable: false } });
  });
});

it('keeps the end of an output, whatever it is made of', () => {
  const chunks = array(string({ unit: 'binary-ascii', maxLength: 9 }), { maxLength: 30 });
  const keepsEnd = (max: number, parts: readonly string[]): void => {
    const tail = new LineTail(max);
    for (const part of parts) tail.add(Buffer.from(part));
    const whole = parts.join('');
    expect(tail.text).toBe(whole.slice(-max));
    const line = whole.trimEnd().split('\n').at(-1)?.trim();
    expect([line, undefined]).toContain(lastLineOf(tail));
  };
  assert(property(integer({ min: 1, max: 20 }), chunks, keepsEnd), { seed: 5, numRuns: 300 });
});
