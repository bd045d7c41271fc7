// The uncommitted output of a partition's records. It waits for the next commit of the partition's
// position.

/** The output of one handler call. Only who stores it can look inside. */
export interface Result {
  /** In memory, by estimate. */
  readonly bytes: number;
  /** A leader has to check a version or an id, which may well fail. */
  readonly hasAppends?: boolean;
}

/** The result of a record that sends nothing. */
export const NO_RESULT: Result = { bytes: 0 };

export class HeldResults {
  readonly #items: Result[] = [];
  #bytes = 0;

  get bytes(): number {
    return this.#bytes;
  }

  /** All at this moment, oldest first. */
  all(): readonly Result[] {
    return [...this.#items];
  }

  add(result: Result): void {
    this.#items.push(result);
    this.#bytes += result.bytes;
  }

  /** Only a commit that has failed may call it, because a running one counts on its results' places. */
  remove(result: Result): void {
    this.#items.splice(this.#items.indexOf(result), 1);
    this.#bytes -= result.bytes;
  }

  /** The oldest `count` are committed. */
  committed(count: number): void {
    for (const { bytes } of this.#items.splice(0, count)) {
      this.#bytes -= bytes;
    }
  }
}
