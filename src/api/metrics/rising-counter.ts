/**
 * Counters whose values are read on scrape, and that never fall while the process runs. Prometheus takes any fall for a
 * restart, and then counts the whole value as an increase.
 */
import { Counter, type Registry } from 'prom-client';

export interface Reading {
  readonly labels: Readonly<Record<string, string>>;
  readonly value: number;
  /** Identifies what is being counted, such as the incarnation of a webhook. A new source counts from zero. */
  readonly source?: unknown;
}

interface Series extends Reading {
  /** The sum of the last values of earlier sources. */
  readonly base: number;
}

export interface CounterSpec {
  readonly name: string;
  readonly help: string;
  readonly labelNames?: readonly string[];
  readonly read: () => readonly Reading[];
}

export function addRisingCounter(registry: Registry, { read, ...spec }: CounterSpec): void {
  let known = new Map<string, Series>();
  const counter: Counter = new Counter({
    ...spec,
    registers: [registry],
    collect: () => {
      known = new Map(
        read().map((reading) => {
          const key = JSON.stringify(reading.labels);
          return [key, advance(known.get(key), reading)];
        }),
      );
      counter.reset();
      for (const { labels, base, value } of known.values()) counter.inc(labels, base + value);
    },
  });
}

/** A lower value from the same source means that the node is rebuilding its tables, and will count the same again. */
function advance(last: Series | undefined, reading: Reading): Series {
  if (last === undefined) return { ...reading, base: 0 };
  return last.source === reading.source
    ? { ...last, value: Math.max(last.value, reading.value) }
    : { ...reading, base: last.base + last.value };
}
