/** The name of the queue that BullMQ is measured with. */
export const BULLMQ_QUEUE = 'bench';
