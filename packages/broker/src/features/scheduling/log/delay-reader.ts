// Passes the records of one partition of the delay log to a listener, on any of its replicas.

import { batchHeaders, MillraceError, type Offset } from "@millrace/protocol";
import type { Compute } from "@millrace/runtime";
import { Budget } from "@millrace/runtime";
import type { Partition } from "../../../partitions/partition.js";
import type { CheckpointPage } from "./checkpoint.js";
import { type DelayListener, LOOKUP_BYTES, replayBatches } from "./delay-log.js";
import { LiveRecords } from "./live-records.js";

const REPLAY_BYTES = new Budget("delay.replay.bytes", 256 * 1024);
const FIRST_SEARCH = new Budget("delay.search.records", 256);

export class DelayReader {
  readonly #partition: Partition;
  readonly #compute: Compute;

  constructor(partition: Partition, compute: Compute) {
    this.#partition = partition;
    this.#compute = compute;
  }

  /**
   * Searches the log from its end for the last whole checkpoint. That need not be committed, because
   * it describes only records that were.
   */
  async findLiveRecords(isOver: () => boolean): Promise<LiveRecords | undefined> {
    const { log } = this.#partition;
    const pages: CheckpointPage[] = [];
    let end = log.logEndOffset;
    for (let span = FIRST_SEARCH.limit; !isOver() && end > log.logStartOffset; span *= 2) {
      const start = Math.max(end - span, log.logStartOffset);
      pages.push(...(await this.#pagesBetween(start, end, isOver)));
      const live = LiveRecords.listedIn(pages);
      // After a checkpoint of an earlier release, the search would only read the log twice.
      if (live !== undefined || pages.some(({ replay }) => replay === undefined)) {
        return live;
      }
      end = start;
    }
    return undefined;
  }

  async #pagesBetween(
    start: Offset,
    endOffset: Offset,
    isOver: () => boolean,
  ): Promise<CheckpointPage[]> {
    const pages: CheckpointPage[] = [];
    const listener: DelayListener = { checkpointed: (page) => void pages.push(page) };
    const range = { endOffset, maxBytes: REPLAY_BYTES.limit, minOneBatch: true };
    for (let offset = start; !isOver() && offset < endOffset;) {
      const { chunks, nextOffset, release } = await this.#partition.log.read({ offset, ...range });
      await replayBatches(chunks.flatMap(possiblePagesIn), listener, this.#compute);
      release?.();
      // The read omits a batch that crosses `endOffset`, which has several records and is no page.
      offset = nextOffset > offset ? nextOffset : endOffset;
    }
    return pages;
  }

  /**
   * Passes some committed records from `from` on to the listener. Returns where to go on.
   * @param live the records to pass on; by default, all
   * @throws MillraceError if the log cannot be read. The listener may have seen a part.
   */
  replay(from: Offset, listener: DelayListener, live?: LiveRecords): Promise<Offset> {
    const end = this.#partition.lastStableOffset;
    return this.#replay({ from, end, endOffset: end }, listener, live);
  }

  /** As `replay`, for records that were committed, even if the high watermark has yet to show it. */
  replayListed(from: Offset, listener: DelayListener, listed: LiveRecords): Promise<Offset> {
    const { logEndOffset: endOffset } = this.#partition.log;
    return this.#replay({ from, end: listed.endOffset, endOffset }, listener, listed);
  }

  /** No read begins at `end` or later, and none goes beyond `endOffset`. */
  async #replay(
    { end, endOffset, from }: Record<"end" | "endOffset" | "from", Offset>,
    listener: DelayListener,
    live: LiveRecords | undefined,
  ): Promise<Offset> {
    const { log } = this.#partition;
    const start = Math.max(from, log.logStartOffset);
    const offset = live?.nextFrom(start) ?? start;
    if (offset >= end) {
      // A new leader's high watermark may still be behind the checkpoint.
      return offset;
    }
    const maxBytes = (live?.isSparseAt(offset) ? LOOKUP_BYTES : REPLAY_BYTES).limit;
    const range = { offset, endOffset, maxBytes, minOneBatch: true };
    const slice = await log.read({ ...range, view: "committed" });
    await replayBatches(slice.chunks, listener, this.#compute, live);
    slice.release?.();
    if (slice.nextOffset <= offset) {
      throw new MillraceError(
        "CORRUPT_MESSAGE",
        `the delay log cannot be read at offset ${offset}`,
      );
    }
    return slice.nextOffset;
  }
}

/** Returns the batches that may be a checkpoint's page, which the leader writes alone. */
const possiblePagesIn = (chunk: Uint8Array): Uint8Array[] =>
  [...batchHeaders(chunk)]
    .filter(({ header }) => header.lastOffsetDelta === 0 && header.producerId < 0)
    .map(({ header, position }) => chunk.subarray(position, position + header.sizeBytes));
