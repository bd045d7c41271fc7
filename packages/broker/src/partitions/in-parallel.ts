// Work on many logs of a topic: several at once, and all of them whatever happens to one.

/** Logs created or deleted at once for one topic. */
const PARALLEL_LOG_CHANGES = 16;

/**
 * Runs `work` over the items, a bounded number at once; rejects with the first error after all
 * ended.
 */
export async function inParallel<T>(
  items: readonly T[],
  work: (item: T) => Promise<void>,
  atOnce = PARALLEL_LOG_CHANGES,
): Promise<void> {
  const queue = items.values();
  const errors: unknown[] = [];
  const worker = async (): Promise<void> => {
    for (const item of queue) {
      try {
        await work(item);
      } catch (error) {
        errors.push(error);
      }
    }
  };
  await Promise.all(Array.from({ length: atOnce }, worker));
  if (errors.length > 0) {
    throw errors[0];
  }
}
