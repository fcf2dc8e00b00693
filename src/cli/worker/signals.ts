/** The signals that request termination. Ctrl-C in a terminal sends SIGINT. */
const SIGNALS = ['SIGTERM', 'SIGINT'] as const;

/** Runs `task` on SIGTERM or SIGINT. Returns a function that removes the listeners. */
export function onTerminate(task: () => void): () => void {
  for (const signal of SIGNALS) process.on(signal, task);
  return () => {
    for (const signal of SIGNALS) process.off(signal, task);
  };
}
