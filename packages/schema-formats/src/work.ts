// Long computations as generators, so that a schema of 1 MiB does not hold the event loop.

/** A computation that yields wherever its caller may pause it. */
export type Work<Result = void> = Generator<void, Result, void>;

/** Runs small work without a pause. */
export function finish<Result>(work: Work<Result>): Result {
  for (;;) {
    const step = work.next();
    if (step.done) {
      return step.value;
    }
  }
}

/** @param pause returns a promise when other tasks are due */
export async function inSlices<Result>(
  work: Work<Result>,
  pause: () => Promise<void> | undefined,
): Promise<Result> {
  for (;;) {
    const paused = pause();
    if (paused !== undefined) {
      await paused;
    }
    const step = work.next();
    if (step.done) {
      return step.value;
    }
  }
}

export function* every<Item>(
  items: Iterable<Item>,
  holds: (item: Item) => Work<boolean>,
): Work<boolean> {
  for (const item of items) {
    if (!(yield* holds(item))) {
      return false;
    }
  }
  return true;
}
