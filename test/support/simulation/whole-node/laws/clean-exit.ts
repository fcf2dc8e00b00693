/** I9: a graceful stop finishes in bounded time, without an error, and leaves no timer behind. */
import type { Law } from '../law.ts';

export function cleanExit(_observed: unknown, broken: (how: string) => void): Law {
  return {
    name: 'I9: clean exit',
    stopped: ({ id }, { timers }) => {
      if (timers > 0) broken(`${id} leaves ${timers} timers behind`);
    },
    stopFailed: ({ id }, how) => broken(`${id} fails to stop: ${how}`),
    stopsNever: ({ id }, askedAt) => broken(`${id} does not stop, asked at ${askedAt}`),
  };
}
