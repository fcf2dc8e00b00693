import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Writable } from 'node:stream';
import { describe, expect, it } from 'vitest';
import { realClock } from '../../../src/base/real-clock.ts';
import { type ItemCommand, runItem } from '../../../src/worker/processes/item-process.ts';
import { killProcess } from '../../../src/worker/processes/process-family.ts';
import { Marker } from '../../../src/worker/processes/process-mark.ts';
import { openProcessTable, readOwnStart } from '../../../src/worker/processes/process-table.ts';
import { Redactor } from '../../../src/worker/output/secrets.ts';
import { openOutput } from '../../../src/worker/processes/worker-output.ts';
import type { ClaimedWork, WorkContext } from '../../../src/client/client.ts';
import { until } from '../../support/condition.ts';
import { temporaryFolder } from '../../support/folder.ts';
import { isRunning } from '../../support/processes/is-running.ts';
import { lacks } from '../../support/processes/machine-permits.ts';

/** The fields that the command is given. */
const ITEM = {
  work_id: 'w1',
  work_type: 'training',
  queue: 'default',
  attempt: 2,
  token: 77,
  config: { steps: 3 },
} as unknown as ClaimedWork;
const TOKEN = 'a-made-up-access-token';
const NEVER = new AbortController().signal;
const HOST = { clock: realClock, list: openProcessTable(readOwnStart()), kill: killProcess };
const MARKER = await Marker.probe();

interface Surroundings extends Partial<ItemCommand> {
  readonly signal?: AbortSignal;
  readonly draining?: AbortSignal;
  /** Aborted if the watchdog was signalled. */
  readonly signalled?: AbortSignal;
  readonly gpus?: readonly number[];
  /** The `$1` of the script. */
  readonly folder?: string;
  readonly isStalled?: boolean;
  readonly markFinished?: () => void;
  readonly progress?: WorkContext['progress'];
}

async function run(script: string, surroundings: Surroundings = {}) {
  const { signal = NEVER, draining = NEVER, signalled = NEVER, gpus = [] } = surroundings;
  const { markFinished = () => undefined, progress = () => undefined } = surroundings;
  const seen = { printed: '', told: '' };
  const reader = (name: keyof typeof seen): Writable =>
    new Writable({
      write(chunk, _encoding, done) {
        seen[name] += String(chunk);
        if (surroundings.isStalled !== true) done();
      },
    });
  const command: ItemCommand = {
    words: ['sh', '-c', script, 'sh', surroundings.folder ?? ''],
    env: { PATH: process.env['PATH'], QUORATE_TOKEN: TOKEN },
    variablesFor: (given) => ({ CUDA_VISIBLE_DEVICES: given.join(',') }),
    graceMs: 200,
    temporaryFolders: [await temporaryFolder()],
    output: openOutput({ stdout: reader('printed'), stderr: reader('told') }, realClock),
    store: { open: () => undefined },
    redactor: new Redactor({}, TOKEN),
    host: HOST,
    marker: MARKER,
    watchdog: { watch() {}, markExited() {}, forget() {}, signalled },
    ...surroundings,
  };
  const result = await runItem(command, ITEM, { signal, draining, gpus, markFinished, progress });
  return { result, ...seen };
}

async function resultOf(script: string, surroundings?: Surroundings): Promise<object> {
  return (await run(script, surroundings)).result;
}

describe('the result of a command', () => {
  it('is the JSON in its last line, and all that it prints is shown', async () => {
    const { result, printed } = await run(`echo step 1; echo '{"loss": 0.12}'; echo`);
    expect(result).toEqual({ loss: 0.12 });
    expect(printed).toBe('w1 | step 1\nw1 | {"loss": 0.12}\nw1 | \n');
  });

  it('wraps other text as output', async () => {
    expect(await resultOf('echo /data/model.bin')).toEqual({ output: '/data/model.bin' });
    expect(await resultOf('echo [1, 2]')).toEqual({ output: '[1, 2]' });
    expect(await resultOf('true')).toEqual({});
  });

  it.each([
    ['{"seed": 9007199254740993}', '/seed'],
    ['{"loss": NaN}', 'no NaN'],
  ])('keeps %s as text, with a warning', async (output, cause) => {
    const { result, told } = await run(`echo '${output}'`);
    expect(result).toEqual({ output });
    expect(told).toMatch(/^w1 warning: the last line of stdout looks like JSON/);
    expect(told).toContain(cause);
  });

  it.each([
    ['a progress bar', String.raw`yes 50% | head -n 100000 | tr '\n' '\r'`],
    ['a progress bar without an end', String.raw`printf '\r10%%\r\033[32m100%%\033[0m'`],
    ['binary output without a line end', 'head -c 900000 /dev/zero'],
  ])('is found behind %s', async (_name, noise) => {
    expect(await resultOf(`${noise}; printf '{"a": {"b": 1}}'`)).toEqual({ a: { b: 1 } });
  });

  it('is found before any number of blank lines', async () => {
    expect(await resultOf(`echo '{"a": 1}'; yes '' | head -c 900000`)).toEqual({ a: 1 });
  });

  it('does not depend on a reader that has stalled', async () => {
    const script = `yes step | head -c 20000000; echo '{"a": 1}'`;
    expect(await resultOf(script, { isStalled: true })).toEqual({ a: 1 });
  });

  it.each([300_000, 200_000])('is marked as truncated after %i control bytes', async (bytes) => {
    const result = await resultOf(`head -c ${bytes} /dev/zero`);
    expect(result).toEqual({ output: '\0'.repeat(1024), truncated: true });
  });

  it.each(['', '> "$QUORATE_RESULT_FILE"'])('is refused if its JSON is too long %s', async (to) => {
    const running = run(`printf '{"a": "%0300000d"}' 1 ${to}`);
    await expect(running).rejects.toMatchObject({ failure: { retryable: false } });
  });

  it('comes from the result file if there is one, which is then removed', async () => {
    const folder = await temporaryFolder();
    const script = String.raw`printf '{\n "a": 1\n}\n' > "$QUORATE_RESULT_FILE"; echo '{"a": 2}'`;
    const temporaryFolders = [join(folder, 'missing'), folder];
    expect(await resultOf(script, { temporaryFolders })).toEqual({ a: 1 });
    expect(readdirSync(folder)).toEqual([]);
  });

  it('is not read from a FIFO', async () => {
    await expect(run('mkfifo "$QUORATE_RESULT_FILE"')).rejects.toThrow('not a regular file');
  });

  it('never contains the access token', async () => {
    const masked = '*'.repeat(TOKEN.length);
    const script = String.raw`echo "{\"$QUORATE_TOKEN\": [\"is $QUORATE_TOKEN\"]}"`;
    expect(await resultOf(script)).toEqual({ [masked]: [`is ${masked}`] });
    expect(await resultOf('echo $QUORATE_TOKEN')).toEqual({ output: masked });
  });
});

describe('a command', () => {
  it('reads the item from stdin and from its environment', async () => {
    expect(await resultOf('cat')).toEqual(ITEM);
    const result = await resultOf(
      'echo $QUORATE_WORK_ID $QUORATE_WORK_TYPE $QUORATE_WORK_QUEUE $QUORATE_WORK_ATTEMPT $QUORATE_WORK_TOKEN $PYTHONUNBUFFERED',
    );
    expect(result).toEqual({ output: 'w1 training default 2 77 1' });
  });

  it('gets the variables of its GPUs', async () => {
    const result = await resultOf('echo "$CUDA_VISIBLE_DEVICES"', { gpus: [0, 2] });
    expect(result).toEqual({ output: '0,2' });
  });

  it('fails with its exit code and the end of stderr', async () => {
    await expect(run('echo no such file >&2; exit 3')).rejects.toThrow('exit code 3\nno such file');
    await expect(run('kill -9 $$')).rejects.toThrow('ended by SIGKILL');
  });

  it('fails without the part of a token at which stderr is cut', async () => {
    const running = run('printf "$QUORATE_TOKEN%02990d" 0 >&2; exit 1');
    await expect(running).rejects.toThrow(/^exit code 1\n\*{9}0{2990}$/);
  });

  it.each(['kill $$', 'exit 143', 'exit 1'])('costs no attempt by `%s` in a drain', async (end) => {
    const running = run(end, { draining: AbortSignal.abort() });
    await expect(running).rejects.toMatchObject({ why: 'draining' });
  });

  it('costs no attempt if the worker sees its own signal after the exit', async () => {
    const drain = new AbortController();
    const markExited = (): void => void setTimeout(() => drain.abort(), 50);
    const watchdog = { watch() {}, markExited, forget() {}, signalled: NEVER };
    const running = run('kill $$', { draining: drain.signal, watchdog });
    await expect(running).rejects.toMatchObject({ why: 'draining' });
  });

  it('marks its work as finished as soon as it exits with 0', async () => {
    const events: string[] = [];
    const markExited = (): void => void events.push('exited');
    const watchdog = { watch() {}, markExited, forget() {}, signalled: NEVER };
    await run('true', { watchdog, markFinished: () => void events.push('finished') });
    expect(events).toEqual(['finished', 'exited']);
  });

  it('completes by exit code 0 in a drain, unless every process was signalled', async () => {
    const draining = AbortSignal.abort();
    expect(await resultOf('echo done', { draining })).toEqual({ output: 'done' });
    const running = run('echo saved', { draining, signalled: draining });
    await expect(running).rejects.toMatchObject({ why: 'draining' });
  });
});

describe.skipIf(lacks('/proc'))('the processes of an item', () => {
  /** Starts a process that ignores SIGTERM and loses its parent, and prints its pid. */
  const orphan = (prefix: string): string =>
    `(${prefix} sh -c 'trap "" TERM; echo $$; exec sleep 600 >&-' 2>&- &) | cat`;

  it.each([
    ['in its session', 'env -i', { marker: new Marker(false) }],
    ['in another session', 'setsid', { marker: new Marker(false) }],
    ['in another session, without an environment', 'setsid env -i', {}],
  ])('are gone after exit code 0: one %s', async (_name, prefix, surroundings) => {
    const { output } = (await resultOf(orphan(prefix), surroundings)) as { output: string };
    expect(output).toMatch(/^\d+$/);
    expect(isRunning(Number(output))).toBe(false);
  });

  it.runIf(existsSync('/bin/ps'))('are found with `ps` where there is no /proc', async () => {
    const host = { ...HOST, list: openProcessTable(undefined) };
    const { output } = (await resultOf(orphan('setsid'), { host })) as { output: string };
    expect(output).toMatch(/^\d+$/);
    expect(isRunning(Number(output))).toBe(false);
  });

  it('are stopped as a group if processes cannot be listed', async () => {
    const host = { ...HOST, list: () => Promise.reject(new Error('no ps')) };
    const { output } = (await resultOf(orphan(''), { host })) as { output: string };
    expect(output).toMatch(/^\d+$/);
    await until('the process is gone', () => !isRunning(Number(output)));
  });

  it('do not replace the result with what they print after the exit', async () => {
    const chatter = `trap 'echo bye; exit' TERM; while kill -0 $$; do sleep 0.1; done; sleep 0.5; echo idle; sleep 600`;
    expect(await resultOf(`(${chatter}) & echo '{"a": 1}'`)).toEqual({ a: 1 });
  });

  it('all get one SIGTERM and the grace, and those of another item get nothing', async () => {
    const folder = await temporaryFolder();
    const rank = `trap 'echo term >> $1/$2.log' TERM; touch $1/$2; until [ -e $1/go ]; do sleep 0.05; done; echo saved >> $1/$2.log`;
    writeFileSync(join(folder, 'rank.sh'), `exec 2>&-; ${rank}`);
    const stop = new AbortController();
    const surroundings = { folder, graceMs: 600_000 };
    const other = run('sh $1/rank.sh $1 other', surroundings);
    const script = 'setsid sh $1/rank.sh $1 a & sh $1/rank.sh $1 b; true';
    const stopped = run(script, { ...surroundings, signal: stop.signal }).catch(String);
    const exist = (...names: string[]): boolean =>
      names.every((name) => existsSync(join(folder, name)));
    await until('all run', () => exist('a', 'b', 'other'));
    stop.abort();
    await until('both have SIGTERM', () => exist('a.log', 'b.log'));
    writeFileSync(join(folder, 'go'), '');
    await Promise.all([stopped, other]);
    const logs = ['a', 'b', 'other'].map((name) =>
      readFileSync(join(folder, `${name}.log`), 'utf8'),
    );
    expect(logs).toEqual(['term\nsaved\n', 'term\nsaved\n', 'saved\n']);
  });
});
