// Finds tiered records by timestamp: by the manifest first, then within one block.

import { batchHeaders, isMillraceError, readBatch } from "@millrace/protocol";
import type { Compute } from "@millrace/runtime";
import type { TimestampOffset } from "@millrace/storage";
import { DECOMPRESSED_BYTES_MAX } from "../../../partitions/appending/compressed-contents.js";
import type { WholeLog } from "../../../partitions/whole-log.js";
import { setNewest } from "../../../util/set-newest.js";
import type { PlacedBlock } from "../archive/blocks.js";
import type { TierReader } from "./tier-reader.js";

const SEARCHED_BLOCKS_MAX = 50_000;

export class TierTimes {
  /**
   * The largest timestamps in blocks with late batches, whose manifest has the time of the arrival. A
   * search that has timed out goes on, so its repetition gets further.
   */
  readonly #searched = new Map<string, number>();
  readonly #reader: TierReader;
  readonly #compute: Compute;

  constructor(reader: TierReader, compute: Compute) {
    this.#reader = reader;
    this.#compute = compute;
  }

  /** Searches the blocks that begin before the local log. */
  async offsetForTimestamp(
    log: WholeLog,
    fromTimestamp: number,
  ): Promise<TimestampOffset | undefined> {
    for await (const block of this.#blocks(log, fromTimestamp)) {
      const key = `${log.local.topicId} ${log.local.partition} ${block.name} ${block.position}`;
      if ((this.#searched.get(key) ?? fromTimestamp) < fromTimestamp) {
        continue;
      }
      let largest = -1;
      for await (const record of this.#records(log, block)) {
        if (record.timestamp >= fromTimestamp) {
          return record;
        }
        largest = Math.max(largest, record.timestamp);
      }
      setNewest(this.#searched, { key, value: largest, max: SEARCHED_BLOCKS_MAX });
    }
    return undefined;
  }

  /** Returns the start of the first block with at least this timestamp. */
  async searchStart(log: WholeLog, fromTimestamp: number): Promise<number | undefined> {
    for await (const block of this.#blocks(log, fromTimestamp)) {
      return block.startOffset;
    }
    return undefined;
  }

  async maxTimestampOffset(log: WholeLog): Promise<TimestampOffset | undefined> {
    const found = await this.offsetForTimestamp(log, log.copy?.tier.maxTimestamp ?? 0);
    if (found !== undefined) {
      return found;
    }
    // The record with the tier's largest timestamp is deleted, or on disk. A block with a late batch
    // has the time of its arrival, which none of its records has.
    return (await this.#searchMax(log, "blocks")) ?? (await this.#searchMax(log, "records"));
  }

  async #searchMax(log: WholeLog, by: "blocks" | "records"): Promise<TimestampOffset | undefined> {
    let largest = -1;
    for await (const block of this.#blocks(log, 0)) {
      if (by === "blocks" && block.startOffset >= log.startOffset) {
        largest = Math.max(largest, block.maxTimestamp);
      } else {
        for await (const { timestamp } of this.#records(log, block)) {
          largest = Math.max(largest, timestamp);
        }
      }
    }
    return largest < 0 ? undefined : await this.offsetForTimestamp(log, largest);
  }

  #blocks(log: WholeLog, fromTimestamp: number): AsyncGenerator<PlacedBlock> {
    const range = { fromOffset: log.startOffset, toOffset: log.local.logStartOffset };
    return this.#reader.blocks(log, { ...range, fromTimestamp });
  }

  /** As on disk, an unreadable batch counts as one record at its beginning. */
  async *#records(log: WholeLog, block: PlacedBlock): AsyncGenerator<TimestampOffset> {
    const start = log.startOffset;
    const { batches } = await this.#reader.block(log, Math.max(start, block.startOffset));
    const options = { compute: this.#compute, maxDecompressedBytes: DECOMPRESSED_BYTES_MAX };
    for (const { header, position } of batchHeaders(batches)) {
      if (header.lastOffset < start) {
        continue;
      }
      try {
        for (const { offset, timestamp } of await readBatch(batches, position, options)) {
          if (offset >= start) {
            yield { offset, timestamp };
          }
        }
      } catch (error) {
        if (!isMillraceError(error)) {
          throw error;
        }
        yield { offset: Math.max(start, header.baseOffset), timestamp: header.maxTimestamp };
      }
    }
  }
}
