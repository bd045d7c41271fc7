// Failed reads of tiered records: the error for the reader, and the report for the operator.

import { MillraceError, type Offset, reasonOf } from "@millrace/protocol";
import type { WholeLog } from "../partitions/whole-log.js";
import { isDamage } from "./archive.js";
import type { BackupContext } from "./uploader.js";

const subjectOf = ({ local }: WholeLog): string => `${local.topic}-${local.partition}`;
const reading = (log: WholeLog) => ({
  operation: "reading tiered records",
  subject: subjectOf(log),
});
const repair = (log: WholeLog) => ({
  operation: "reading a damaged tier",
  subject: subjectOf(log),
});

export class ReadFaults {
  readonly counts = { damaged: 0, unavailable: 0 };
  readonly #context: BackupContext;
  /** The offset at which each log was last found damaged. */
  readonly #damaged = new Map<WholeLog, Offset>();

  constructor(context: BackupContext) {
    this.#context = context;
  }

  /**
   * Returns the reader's error, which is never `OFFSET_OUT_OF_RANGE`. Only proven damage is final:
   * an object may also be missing because a commit replaced it, or because the store is another.
   */
  async failed(
    log: WholeLog,
    read: { offset: Offset; manifest: string | undefined },
    error: unknown,
  ): Promise<MillraceError> {
    const { logger, stalls } = this.#context.broker.runtime;
    const { offset } = read;
    const message = `cannot read offset ${offset} of ${subjectOf(log)} from the object store: ${reasonOf(error)}`;
    if (
      isDamage(error) &&
      (await this.#isOwnStore(log)) &&
      log.copy?.manifest?.name === read.manifest
    ) {
      this.counts.damaged++;
      if (this.#damaged.get(log) !== offset) {
        logger.error({ subject: subjectOf(log), offset, error }, "tiered records are damaged");
      }
      this.#damaged.set(log, offset);
      stalls?.blocked(repair(log), message);
      return new MillraceError(
        "PARTITION_QUARANTINED",
        `${message}; put the object back, or delete its records`,
      );
    }
    this.counts.unavailable++;
    stalls?.retrying(reading(log), message);
    return new MillraceError("KAFKA_STORAGE_ERROR", message);
  }

  succeeded(log: WholeLog, range: { startOffset: Offset; endOffset: Offset }): void {
    this.#context.broker.runtime.stalls?.resolved(reading(log));
    const offset = this.#damaged.get(log) ?? -1;
    if (range.startOffset <= offset && offset < range.endOffset) {
      this.#forget(log);
    }
  }

  /** Ends the reports about records that were deleted. */
  review(): void {
    for (const [log, offset] of this.#damaged) {
      if (!log.isRemote(offset) || log.local.state === "offline") {
        this.#forget(log);
      }
    }
  }

  #forget(log: WholeLog): void {
    this.#damaged.delete(log);
    this.#context.broker.runtime.stalls?.resolved(repair(log));
  }

  /** A store that cannot be asked proves nothing. */
  #isOwnStore(log: WholeLog): Promise<boolean> {
    return this.#context
      .openArchive()
      .then((archive) => archive.generation())
      .then(
        (generation) => generation === log.copy?.generation,
        () => false,
      );
  }
}
