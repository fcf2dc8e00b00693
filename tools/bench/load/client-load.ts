/** Load through the exported client with its defaults: one worker with many slots, or many calls of `work.add` in flight. */
import { WebSocket } from 'ws';
import { connect, type WorkEvent } from '../../../src/client/client.ts';
import { LoadCounter, receiveOrders } from './load.ts';
import { BENCH_QUEUE, jobNumber } from './workload.ts';

const counter = new LoadCounter(await receiveOrders());
const { urls, inFlight, workload } = counter.orders;
const quorate = connect(urls);

/** The client would retry for a long time after the node is killed. A second connection ends the load instead. */
function endWithNode(): void {
  const socket = new WebSocket(`${urls[0]!.replace(/^http/, 'ws')}/v1/stream?after=none`);
  socket.on('error', () => undefined).on('close', () => counter.end());
}

async function addForever(): Promise<void> {
  for (;;) {
    const { ref, command } = counter.next();
    const { index } = await quorate.work.add(command.data);
    counter.answered(ref, index);
  }
}

/** A job counts when its completion is acknowledged. The acknowledgement that is kept is the number of the job. */
function work(): Promise<void> {
  const refs = new Map<string | undefined, number>();
  const onEvent = ({ kind, work_id = '', detail = '' }: WorkEvent): void => {
    if (kind === 'lost') counter.refused(detail);
    if (kind !== 'completed') return;
    counter.answered(refs.get(work_id)!, jobNumber(work_id));
    refs.delete(work_id);
    if (work_id === counter.orders.lastJob)
      throw new Error('no jobs are left: raise --jobs, or lower --seconds');
  };
  return quorate.work(
    { queues: [BENCH_QUEUE] },
    ({ work_id }) => Promise.resolve(void refs.set(work_id, counter.next().ref)),
    { slots: inFlight, onEvent },
  );
}

endWithNode();
counter.runClock();
await (workload === 'add_work'
  ? Promise.all(Array.from({ length: inFlight }, addForever))
  : work());
