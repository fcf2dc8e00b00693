/**
 * The guard process. It stops the command if `quorate lock` dies, or is frozen while the lease runs out. `Guard` starts it
 * with the arguments MARK GRACE_MS [WRAPPER_START].
 */
import { realClock } from '../../base/real-clock.ts';
import { openProcessTable } from '../../worker/processes/process-table.ts';
import { findCommandFamily } from './command-family.ts';
import { type GuardEvent, type GuardOrder, systemTime } from './guard.ts';

const [mark, graceMs, since] = process.argv.slice(2);
let order: GuardOrder = { stopAt: Number.POSITIVE_INFINITY, killAt: Number.POSITIVE_INFINITY };
let cancelTimer = (): void => undefined;
let stopping: Promise<void> | undefined;

const list = openProcessTable(since === undefined ? undefined : Number(since));
const family = findCommandFamily(list, String(mark), () => order.pid);

function send(event: GuardEvent): void {
  process.send?.(event, undefined, {}, () => undefined);
}

function stop(): Promise<void> {
  const grace = Math.min(Number(graceMs), order.killAt - systemTime());
  return (stopping ??= family.stop(grace, () => undefined).finally(() => (stopping = undefined)));
}

function stopAndExit(): void {
  void stop().finally(() => process.exit());
}

function expire(): void {
  send('expired');
  void stop();
}

process.on('message', (received: GuardOrder) => {
  order = received;
  cancelTimer();
  cancelTimer = realClock.after(Math.max(0, order.stopAt - systemTime()), expire);
});
// A service manager signals every process of a service. The guard must outlast the command.
for (const signal of ['SIGTERM', 'SIGINT', 'SIGHUP', 'SIGQUIT'])
  process.on(signal, () => undefined);
if (process.connected) process.once('disconnect', stopAndExit);
else stopAndExit();
send('ready');
