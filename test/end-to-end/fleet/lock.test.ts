/** `quorate lock` with real processes, terminals and nodes. */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { type Client, connect } from '../../../src/client/client.ts';
import { serveUpgradedNode } from '../../client/served.ts';
import { until } from '../../support/condition.ts';
import { temporaryFolder } from '../../support/folder.ts';
import { startCluster } from '../../support/processes/fixtures.ts';
import { PROGRAM } from '../../support/processes/quorate-command.ts';
import { isRunning } from '../../support/processes/is-running.ts';

/** Prints the pids of a shell and of an orphan in a session of its own. Both ignore SIGTERM. */
const STUBBORN = `trap '' TERM; (setsid sleep 300 >/dev/null 2>&1 & echo "pid $!"); echo "pid $$ ready"; read line`;

class Run {
  readonly child: ChildProcessWithoutNullStreams;
  readonly exit: Promise<unknown>;
  output = '';

  constructor(url: string, [program = '', ...words]: readonly string[]) {
    const env = { PATH: process.env['PATH'], QUORATE_URL: url };
    this.child = spawn(program, words, { env, detached: true });
    for (const stream of [this.child.stdout, this.child.stderr])
      stream.on('data', (text: Buffer) => (this.output += String(text)));
    this.exit = once(this.child, 'close').then(([code, signal]) => code ?? signal);
    onTestFinished(() => void this.child.kill('SIGKILL'));
  }

  get pids(): readonly number[] {
    return [...this.output.matchAll(/^pid (\d+)/gm)].map(([, pid]) => Number(pid));
  }

  async prints(text: string): Promise<this> {
    await until(`the output has "${text}"`, () => this.output.includes(text));
    return this;
  }
}

function lock(url: string, script: string, ...flags: readonly string[]): Run {
  return new Run(url, [
    process.execPath,
    PROGRAM,
    'lock',
    'door',
    ...flags,
    '--',
    'sh',
    '-c',
    script,
  ]);
}

/** Runs a shell line on a pseudo-terminal. `$LOCK` stands for the start of the command. */
function inTerminal(url: string, line: string): Run {
  const whole = line.replace('$LOCK', `${process.execPath} ${PROGRAM} lock door --`);
  return new Run(url, ['script', '-qec', whole, '/dev/null']);
}

async function serve(): Promise<{ readonly url: string; readonly locks: Client['locks'] }> {
  const { url } = await serveUpgradedNode();
  return { url, locks: connect(url).locks };
}

test('passes on the token, stdin and the exit code, excludes a run with the same owner, and releases', async () => {
  const { url, locks } = await serve();
  const script = 'echo "$QUORATE_LOCK_NAME $QUORATE_LOCK_TOKEN."; read code; exit $code';
  const first = await lock(url, script, '--owner', 'cron').prints('.');
  const held = await locks.get('door');
  expect(first.output).toBe(`door ${Reflect.get(Object(held), 'token')}.\n`);
  const second = lock(url, 'echo ran', '--owner', 'cron', '--no-wait');
  const third = lock(url, 'echo ran', '--wait', '200ms', '--busy-exit-code', '0', '--quiet');
  expect([await second.exit, await third.exit, third.output]).toEqual([75, 0, '']);
  expect(second.output).toMatch(/^quorate: door is not free: cron:\S+ holds it; [^\n]*\n$/);
  first.child.stdin.write('42\n');
  expect(await first.exit).toBe(42);
  expect(await locks.get('door')).toBeUndefined();
});

test('processes that outlive the command are stopped before the release', async () => {
  const { url } = await serve();
  const run = lock(url, STUBBORN, '--grace', '100ms');
  run.child.stdin.write('\n');
  expect(await run.exit).toBe(0);
  expect(run.pids.map(isRunning)).toEqual([false, false]);
});

test('a signal reaches the command once, whether it is sent to the wrapper or to the group', async () => {
  const { url } = await serve();
  const traps = `trap 'echo int' INT; trap 'echo usr' USR2; trap 'exit 9' TERM`;
  const run = await lock(url, `${traps}; echo ready; while :; do sleep 0.02; done`).prints('ready');
  process.kill(-Number(run.child.pid), 'SIGINT');
  await run.prints('int');
  run.child.kill('SIGUSR2');
  await run.prints('usr');
  run.child.kill('SIGTERM');
  expect([await run.exit, run.output]).toEqual([9, 'ready\nint\nusr\n']);
});

test('the command has the terminal, and closing the terminal ends it and releases the lock', async () => {
  const { url, locks } = await serve();
  const script = `echo ready; read word </dev/tty; echo "got $word"; sleep 300`;
  const run = await inTerminal(url, `exec $LOCK sh -c '${script}'`).prints('ready');
  run.child.stdin.write('yes\n');
  await run.prints('got yes');
  run.child.kill('SIGKILL');
  await until('the lock is free', async () => (await locks.get('door')) === undefined);
  const { items: steps } = await connect(url).why('lock', 'door');
  expect(steps.map(({ kind }) => kind)).toContain('lock_released');
});

// The guard of a frozen wrapper acts a tenth of the lease before its end, which must outlast a stall of the machine.
test.each([
  ['SIGKILL', '6s'],
  ['SIGSTOP', '12s'],
] as const)(
  'after %s to the wrapper, the processes of the command are gone before the next owner has the lock',
  async (signal, ttl) => {
    const { url, locks } = await serve();
    const run = await lock(url, STUBBORN, '--ttl', ttl, '--grace', '100ms').prints('ready');
    run.child.kill(signal);
    await locks.acquire('door', { owner: 'next', wait_seconds: Infinity });
    expect(run.pids.map(isRunning)).toEqual([false, false]);
    run.child.kill('SIGCONT');
    expect(await run.exit).toBe(signal === 'SIGKILL' ? signal : 69);
  },
);

test('the command is stopped if somebody else releases the lock', async () => {
  const { url, locks } = await serve();
  const run = await lock(url, STUBBORN, '--ttl', '12s', '--grace', '100ms').prints('ready');
  const { owner, token } = Object(await locks.get('door'));
  await locks.release('door', { owner, token });
  expect(await run.exit).toBe(69);
  expect(run.output).toContain('lost door: it was released or has expired');
  expect(run.pids.map(isRunning)).toEqual([false, false]);
});

test('the holder and the order of the waiters survive the death of the leader', async () => {
  const cluster = await startCluster(['a', 'b', 'c']);
  const leader = await cluster.leader();
  const urls = [leader, ...cluster.ids.filter((id) => id !== leader)].map(
    (id) => cluster.node(id).url,
  );
  const { locks } = connect(urls.toReversed());
  const order = join(await temporaryFolder(), 'order');
  const holder = await lock(urls.join(), `echo ready; read line; echo holder >>${order}`).prints(
    'ready',
  );
  const waiters: Run[] = [];
  for (const [place] of urls.entries()) {
    const own = [...urls.slice(place), ...urls.slice(0, place)];
    waiters.push(lock(own.join(), `echo ${place} >>${order}`));
    await until('it waits', async () => (await locks.get('door'))?.waiting === place + 1);
  }
  await cluster.kill(leader);
  holder.child.stdin.write('\n');
  expect(await Promise.all([holder, ...waiters].map(({ exit }) => exit))).toEqual([0, 0, 0, 0]);
  expect(await readFile(order, 'utf8')).toBe('holder\n0\n1\n2\n');
});
