// Keeps a request that pauses before its start ahead of the later ones.

/** For each line: settles when its last request that has paused has started. */
const lastPaused = new WeakMap<object, Promise<unknown>>();

/** Returns whether a request of the line has yet to start. */
export const isWaiting = (line: object): boolean => lastPaused.has(line);

/**
 * Runs `start` after the line's earlier requests have started. `start` returns a promise if it
 * pauses, and later requests then wait for that promise.
 */
export function inRequestOrder<T>(line: object, start: () => T | Promise<T>): T | Promise<T> {
  const before = lastPaused.get(line);
  const started = before === undefined ? start() : before.then(start);
  if (started instanceof Promise) {
    const leave = (): void => {
      if (lastPaused.get(line) === turn) {
        lastPaused.delete(line);
      }
    };
    const turn: Promise<void> = started.then(leave, leave);
    lastPaused.set(line, turn);
  }
  return started;
}
