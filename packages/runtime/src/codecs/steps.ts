// Long work in pieces. A decompressor pauses after every block, so that who runs it can let other
// work go first: a small input may expand a thousandfold.

/** Pauses at every `yield`, after a millisecond or two at most. Returns the result. */
export type Steps<Result> = Generator<undefined, Result, undefined>;

/** Without a pause. */
export function atOnce<Result>(steps: Steps<Result>): Result {
  for (;;) {
    const step = steps.next();
    if (step.done === true) {
      return step.value;
    }
  }
}
