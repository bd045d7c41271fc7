// Lets concurrent callers share a request whose response must be newer than each call.

export class SharedRound<Result> {
  readonly #run: () => Promise<Result>;
  #running: Promise<Result> | undefined;
  /** The round for callers that arrived while the current one was in flight. */
  #next: Promise<Result> | undefined;

  /** @param run must not reject */
  constructor(run: () => Promise<Result>) {
    this.#run = run;
  }

  /** Returns the result of a round that begins now or later. One round runs at a time. */
  join(): Promise<Result> {
    if (this.#running === undefined) {
      return this.#next ?? this.#begin();
    }
    this.#next ??= this.#running.then(() => {
      this.#next = undefined;
      return this.#begin();
    });
    return this.#next;
  }

  #begin(): Promise<Result> {
    this.#running = this.#run().then((result) => {
      this.#running = undefined;
      return result;
    });
    return this.#running;
  }
}
