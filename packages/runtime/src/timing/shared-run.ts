// Lets concurrent callers share work whose result must be newer than each call, such as the sync of a
// directory. One run is under way at a time.

export class SharedRun<Result> {
  readonly #work: () => Promise<Result>;
  #running: Promise<Result> | undefined;
  /** The run for the callers that have arrived during the current one. */
  #next: Promise<Result> | undefined;

  constructor(work: () => Promise<Result>) {
    this.#work = work;
  }

  get isIdle(): boolean {
    return this.#running === undefined && this.#next === undefined;
  }

  /** Returns the outcome of a run that begins now or later. */
  run(): Promise<Result> {
    if (this.#running === undefined) {
      return this.#next ?? this.#begin();
    }
    this.#next ??= this.#running.then(this.#begin, this.#begin);
    return this.#next;
  }

  readonly #begin = (): Promise<Result> => {
    this.#next = undefined;
    this.#running = this.#work().finally(() => {
      this.#running = undefined;
    });
    return this.#running;
  };
}
