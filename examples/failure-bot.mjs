import { connect } from 'quorate'; // node failure-bot.mjs URL: prints each item that fails for good
const { work } = connect(process.argv[2], { token: process.env.QUORATE_TOKEN });
const known = new Map(); // A row comes again when it changes, and after a reset.
let isLive = false; // The first rows are the failures from before the start.
for await (const { kind, key, row } of work.watch({ status: 'failures' })) {
  if (row && isLive && known.get(key) !== row.ended_at) console.log(key, row.status, row.error);
  if (kind === 'put') known.set(key, row.ended_at);
  if (kind === 'remove') known.delete(key);
  isLive ||= kind === 'synced';
}
