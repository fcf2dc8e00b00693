interface Change {
  readonly node_id: string;
  readonly event: string;
}

/** Removes suspicions and their refutations, which any lost packet can cause. */
export function withoutSuspicions<Event>(
  events: readonly Event[],
  read: (event: Event) => Change,
): readonly Event[] {
  const suspects = new Set<string>();
  return events.filter((one) => {
    const { node_id, event } = read(one);
    const isRefutation = suspects.delete(node_id) && event === 'alive';
    if (event === 'suspect') suspects.add(node_id);
    return event !== 'suspect' && !isRefutation;
  });
}
