// How writing to a log's files ends when it fails: refused and undone, or unknown for ever.

/**
 * The write could not be done (disk full, no file handles left); the file is as it was. Nothing is
 * broken.
 */
export class RoundRefused extends Error {
  override readonly name = "RoundRefused";
  readonly error: "STORAGE_FULL" | "KAFKA_STORAGE_ERROR";

  constructor(error: RoundRefused["error"], cause: unknown) {
    super(cause instanceof Error ? cause.message : String(cause), { cause });
    this.error = error;
  }
}

/**
 * A sync failed. Nothing is known about what it should have covered, and a later success would
 * prove nothing.
 */
export class SyncFailed extends Error {
  override readonly name = "SyncFailed";

  constructor(cause: unknown) {
    super(cause instanceof Error ? cause.message : String(cause), { cause });
  }
}
