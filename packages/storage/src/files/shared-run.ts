// Work that many ask for at the same time, and that is done for all of them at once: a sync of one
// directory, say.

export class SharedRun {
  readonly #work: () => Promise<void>;
  #running: Promise<void> | undefined;
  #next: Promise<void> | undefined;

  constructor(work: () => Promise<void>) {
    this.#work = work;
  }

  /**
   * Resolves when a run that began after this call is done. Callers that arrive during a run share
   * the next one.
   */
  run(): Promise<void> {
    if (this.#running === undefined) {
      this.#running = this.#work().finally(() => {
        this.#running = undefined;
      });
      return this.#running;
    }
    if (this.#next === undefined) {
      const running = this.#running;
      this.#next = running
        .catch(() => undefined)
        .then(() => {
          this.#next = undefined;
          return this.run();
        });
    }
    return this.#next;
  }
}
