// The syncs of one open file. The system reports lost writes to only one sync, and the others succeed
// (fsync-gate). So a sync counts only if none before it or beside it has failed.

export class SharedSyncs {
  readonly #running = new Set<Promise<void>>();
  #failure: { readonly error: unknown } | undefined;

  /** Resolves when `sync` has succeeded, and so have those that were still running at its end. */
  async confirm(sync: Promise<void>): Promise<void> {
    this.#running.add(sync);
    try {
      await sync;
    } catch (error) {
      this.#failure ??= { error };
    }
    this.#running.delete(sync);
    if (this.#failure === undefined && this.#running.size > 0) {
      await Promise.all(this.#running);
    }
    if (this.#failure !== undefined) {
      throw this.#failure.error;
    }
  }
}
