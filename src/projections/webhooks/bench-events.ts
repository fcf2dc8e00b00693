/** The payloads of the events about benched machines, and their wording for chat messages. */

export interface BenchEventData {
  readonly node_benched: {
    readonly node_id: string;
    /** The number of items that the machine failed and others completed. */
    readonly items: number;
    readonly seconds: number;
  };
  readonly node_unbenched: {
    readonly node_id: string;
    readonly reason: 'time' | 'operator' | 'needed';
  };
}

export const BENCH_SENTENCES = {
  node_benched: ({ node_id, items, seconds }: BenchEventData['node_benched']): string =>
    `Node ${node_id} is benched for ${seconds} s: it failed ${items} items that others completed.`,
  node_unbenched: ({ node_id }: BenchEventData['node_unbenched']): string =>
    `Node ${node_id} is no longer benched.`,
};
