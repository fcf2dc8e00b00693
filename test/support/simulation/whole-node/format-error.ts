/** Returns the stack trace of an error, or its text if it has none. */
export function formatError(error: unknown): string {
  return error instanceof Error ? (error.stack ?? error.message) : String(error);
}
