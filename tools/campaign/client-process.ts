/** The child process that runs the clients, until its parent sends `stop` or disconnects. */
import { Clients } from '../../test/support/linearizability/clients.ts';
import { Recorder } from '../../test/support/linearizability/history.ts';
import type { ClientPoolOptions, ChildMessage, ParentMessage } from './client-pool.ts';

const REPORT_MS = 250;

const options = JSON.parse(process.argv[2] ?? '') as ClientPoolOptions;
let urls: readonly string[] = [];

const recorder = await Recorder.open(options.history);
const clients = Clients.start({ ...options, recorder, urls: () => urls });
const reportTimer = setInterval(
  () => sendToParent({ kind: 'tally', tally: clients.tally }),
  REPORT_MS,
);

process.on('disconnect', () => process.exit());
process.on('message', (message: ParentMessage) => {
  if (message.kind === 'urls') ({ urls } = message);
  else void stop();
});

function sendToParent(message: ChildMessage): void {
  process.send?.(message);
}

async function stop(): Promise<void> {
  const failure = await clients.stop().then(
    () => undefined,
    (error: Error) => error.message,
  );
  await recorder.close();
  clearInterval(reportTimer);
  sendToParent({ kind: 'tally', tally: clients.tally });
  sendToParent({ kind: 'over', failure });
}
