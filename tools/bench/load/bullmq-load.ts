/** Load through the client of BullMQ: one worker with many slots, or many calls of `Queue.add` in flight. */
import { Queue, Worker } from 'bullmq';
import { Redis } from 'ioredis';
import { BULLMQ_QUEUE } from './bullmq-queue.ts';
import { LoadCounter, receiveOrders } from './load.ts';

const counter = new LoadCounter(await receiveOrders());
const { urls, inFlight: concurrency, workload } = counter.orders;
/** A placeholder for the log index, which Redis lacks. Any positive number marks a command as acknowledged. */
const ANSWERED = 1;

// Do not reconnect: Redis is killed at the end of the round.
const connection = new Redis(urls[0]!, { maxRetriesPerRequest: null, retryStrategy: () => null });
connection.on('error', () => undefined);
connection.on('end', () => counter.end());

async function addForever(queue: Queue): Promise<void> {
  for (;;) {
    const { ref } = counter.next();
    await queue.add('job', {});
    counter.answered(ref, ANSWERED);
  }
}

function add(): void {
  const queue = new Queue(BULLMQ_QUEUE, { connection }).on('error', () => undefined);
  for (let caller = 0; caller < concurrency; caller++)
    addForever(queue).catch((error: unknown) => {
      // Calls fail when Redis is killed at the end of the round.
      if (connection.status === 'ready') counter.refused(String(error));
    });
}

/** The handler returns at once. A job counts when its completion is acknowledged. */
function work(): void {
  const refs = new Map<string | undefined, number>();
  const worker = new Worker(
    BULLMQ_QUEUE,
    ({ id }) => {
      refs.set(id, counter.next().ref);
      return Promise.resolve();
    },
    { connection, concurrency },
  );
  worker.on('completed', ({ id }) => {
    counter.answered(refs.get(id)!, ANSWERED);
    refs.delete(id);
  });
  worker.on('error', () => undefined);
  worker.on('drained', () => {
    throw new Error('no jobs are left: raise --jobs, or lower --seconds');
  });
}

if (workload === 'add_work') add();
else work();
counter.runClock();
