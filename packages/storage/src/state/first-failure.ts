// The first fault after which a data directory promises nothing any more. Those that come later
// follow from it.

import type { StorageFailure } from "../log-types.js";

export class FirstFailure {
  /** Resolves when it is there. */
  readonly happened: Promise<StorageFailure>;
  #failure: StorageFailure | undefined;
  #announce: (failure: StorageFailure) => void = () => undefined;

  constructor() {
    this.happened = new Promise((resolve) => {
      this.#announce = resolve;
    });
  }

  get failure(): StorageFailure | undefined {
    return this.#failure;
  }

  /** Returns whether this is the first. */
  report(failure: StorageFailure): boolean {
    if (this.#failure !== undefined) {
      return false;
    }
    this.#failure = failure;
    this.#announce(failure);
    return true;
  }
}
