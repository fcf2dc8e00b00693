/** Preloaded into a node, so that its parent can move its clocks and fill hours of log in seconds. */
const realNow = Date.now;
const realMonotonic = performance.now.bind(performance);
let behind = Number(process.env.CLOCK_BEHIND_MS);
let skipped = 0;

// The node's own children may inherit this preload, and use their channel for other things.
if (process.argv.includes('start')) {
  Date.now = () => realNow() - behind;
  performance.now = () => realMonotonic() + skipped;
  process.on('message', ({ time = 0, skip = 0 }) => {
    behind = Math.max(0, Math.min(behind, realNow() - time));
    skipped += skip;
    process.send('set');
  });
}
