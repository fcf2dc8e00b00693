/** Runs long work in the time slices that connections share. */

/** The part of `TimeSlicer` that watches use. */
export interface Slices {
  readonly isOver: boolean;
  next(task: () => void): void;
}

/** Runs a generator to its end. It pauses at a `yield` whenever the slice of this event-loop turn is over. */
export function runInSlices(steps: Iterator<void>, slices: Slices): Promise<void> {
  return new Promise((resolve, reject) => {
    const run = (): void => {
      try {
        if (runSlice(steps, slices)) resolve();
        else slices.next(run);
      } catch (error) {
        reject(error);
      }
    };
    run();
  });
}

/** Returns whether the generator has ended. */
function runSlice(steps: Iterator<void>, slices: Slices): boolean {
  while (!slices.isOver) if (steps.next().done === true) return true;
  return false;
}
