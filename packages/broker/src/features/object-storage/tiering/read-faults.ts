// Failed reads of tiered records: the error for the reader, and the report for the operator.

import { MillraceError, type Offset, reasonOf } from "@millrace/protocol";
import { damageEndOf, type WholeLog } from "../../../partitions/whole-log.js";
import { isDamage } from "../archive/archive.js";
import type { BackupContext } from "../uploads/uploader.js";

const subjectOf = ({ local }: WholeLog): string => `${local.topic}-${local.partition}`;
const reading = (log: WholeLog) => ({
  operation: "reading tiered records",
  subject: subjectOf(log),
});
const repair = (log: WholeLog) => ({
  operation: "reading a damaged tier",
  subject: subjectOf(log),
});

interface Damage {
  readonly offset: Offset;
  readonly leaderEpoch: number;
  readonly problem: string;
  /** The copy's manifest, if it or one of its pages is the damaged object. A backup replaces it. */
  readonly manifest: string | undefined;
}

const isReplaced = (log: WholeLog, { manifest }: Damage): boolean =>
  manifest !== undefined && manifest !== log.copy?.manifest?.name;

export class ReadFaults {
  readonly counts = { damaged: 0, unavailable: 0 };
  readonly #context: BackupContext;
  /** The damage that was last found in each log. */
  readonly #damaged = new Map<WholeLog, Damage>();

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
      if (this.#damaged.get(log)?.offset !== offset) {
        logger.error({ subject: subjectOf(log), offset, error }, "tiered records are damaged");
      }
      const problem = `${message}; put the object back and read the offset again, or delete its records`;
      const manifest = reasonOf(error).includes(".manifest ") ? read.manifest : undefined;
      this.#damaged.set(log, { offset, leaderEpoch: log.leaderEpoch, problem, manifest });
      stalls?.blocked(repair(log), problem);
      // The disk serves its own offsets, whatever the store has lost.
      const { logStartOffset } = log.local;
      const damageEndOffset = Math.min(damageEndOf(error) ?? logStartOffset, logStartOffset);
      return new MillraceError("PARTITION_QUARANTINED", problem, { details: { damageEndOffset } });
    }
    this.counts.unavailable++;
    stalls?.retrying(reading(log), message);
    return new MillraceError("KAFKA_STORAGE_ERROR", message);
  }

  /** Reports a download that takes long. */
  delayed(log: WholeLog): void {
    this.#context.broker.runtime.stalls?.retrying(
      reading(log),
      "the object store does not respond",
    );
  }

  /** Ends the report of an outage. Only a whole block can end that of damage. */
  reached(log: WholeLog): void {
    this.#context.broker.runtime.stalls?.resolved(reading(log));
  }

  succeeded(log: WholeLog, range: { startOffset: Offset; endOffset: Offset }): void {
    this.reached(log);
    const offset = this.#damaged.get(log)?.offset ?? -1;
    if (range.startOffset <= offset && offset < range.endOffset) {
      this.#forget(log);
    }
  }

  damageOf(log: WholeLog): string | undefined {
    const damage = this.#damaged.get(log);
    return damage === undefined || isReplaced(log, damage) ? undefined : damage.problem;
  }

  /** Ends the reports about deleted records and replaced manifests, and about partitions that have a new leader. */
  review(): void {
    for (const [log, damage] of this.#damaged) {
      const { leaderEpoch, offset } = damage;
      if (
        isReplaced(log, damage) ||
        !log.isRemote(offset) ||
        log.local.state === "offline" ||
        log.leaderEpoch !== leaderEpoch
      ) {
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
