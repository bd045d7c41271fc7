// Lets calls through, or holds them back while it is shut; then they come at once and in order, as
// in a process that was frozen.

export class Gate {
  readonly #held: (() => void)[] = [];
  #isOpen = true;

  get isOpen(): boolean {
    return this.#isOpen;
  }

  /** Runs the call now, or as soon as the gate opens. */
  pass(call: () => void): void {
    if (this.#isOpen && this.#held.length === 0) {
      call();
    } else {
      this.#held.push(call);
    }
  }

  opened(): Promise<void> {
    return new Promise((resolve) => this.pass(resolve));
  }

  set(isOpen: boolean): void {
    this.#isOpen = isOpen;
    // One of the calls may shut it again.
    while (this.#isOpen) {
      const call = this.#held.shift();
      if (call === undefined) {
        return;
      }
      call();
    }
  }
}
