// The parts of a scheduler that its helpers share.

import type { Offset, TopicId } from "@millrace/protocol";
import type { DelayCounts, SchedulerServices, Spool } from "./delivery/spool.js";
import type { DelayLog } from "./log/delay-log.js";
import type { DelayIndex } from "./replica/delay-index.js";
import type { Loser } from "./waiting/conflicts.js";
import type { Section } from "./waiting/section.js";
import type { WaitingRecords } from "./waiting/waiting-records.js";

export interface SchedulerContext {
  readonly services: SchedulerServices;
  readonly log: DelayLog;
  readonly index: DelayIndex;
  /** Those of the index. */
  readonly waiting: WaitingRecords;
  readonly counts: DelayCounts;
  /** Counts a record that will not be delivered. */
  count(topicId: TopicId, outcome: NonNullable<Loser["outcome"]>): void;
  /** Returns undefined for an entry that has left the index. */
  sectionAt(offset: Offset): Section | undefined;
  /** As `sectionAt`, and undefined for a schedule or a note. */
  spoolAt(offset: Offset): Spool | undefined;
  /** Returns the offset before which the index has seen every record. */
  readEnd(): Offset;
  /**
   * Resolves when the index has every record that the log has now.
   * @throws MillraceError `OFFSET_NOT_AVAILABLE` if an open transaction prevents that for long
   */
  whenRead(): Promise<void>;
  /** Hands due records to their spools. */
  release(offsets: readonly Offset[]): void;
}
