/**
 * Preloaded into a node. Its parent can then move its clocks forward, and fill hours of log in seconds. Both clocks
 * move, because log time does not follow a jump of the wall clock alone.
 */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import os from 'node:os';

function shiftClocks(behind) {
  const real = {
    now: Date.now,
    monotonic: performance.now.bind(performance),
    setTimeout,
    clearTimeout,
  };
  const timers = new Map();
  let skipped = 0;
  Date.now = () => real.now() - behind + skipped;
  performance.now = () => real.monotonic() + skipped;
  globalThis.clearTimeout = (timer) => {
    timers.delete(timer);
    real.clearTimeout(timer);
  };
  globalThis.setTimeout = (task, delay = 0, ...values) => {
    const fire = () => {
      clearTimeout(timer);
      task(...values);
    };
    const timer = real.setTimeout(fire, delay);
    timers.set(timer, { due: performance.now() + delay, fire });
    return timer;
  };
  process.on('message', (time) => {
    skipped = Math.min(behind, skipped + Math.max(0, time - Date.now()));
    for (const { due, fire } of timers.values()) if (due <= performance.now()) fire();
    process.send('moved');
  });
}

/** Fakes an idle machine, so that screenshots do not show the load of the computer that takes them. */
function hideLoad() {
  const { readFileSync } = fs;
  const [cpu] = os.cpus();
  const times = () => ({
    user: performance.now() / 20,
    nice: 0,
    sys: 0,
    irq: 0,
    idle: performance.now(),
  });
  fs.readFileSync = (path, ...rest) =>
    readFileSync(/^\/(?:proc|sys)\//.test(path) ? '' : path, ...rest);
  os.loadavg = () => [0.2, 0.2, 0.2];
  os.freemem = () => os.totalmem() * 0.8;
  os.cpus = () => Array.from({ length: 8 }, () => ({ ...cpu, times: times() }));
  syncBuiltinESMExports();
}

// The node's own children may inherit this preload.
if (process.argv.includes('start')) {
  shiftClocks(Number(process.env.CLOCK_BEHIND_MS));
  hideLoad();
}
