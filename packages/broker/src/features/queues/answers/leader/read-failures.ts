// Tells which failures the open letters of a led partition stand for. Only a read shows markers, the letters
// of other groups, and two letters of one failure. Its result is kept, so an open letter is read once.

import { textBytes } from "@millrace/client-core";
import { type DecodedRecord, deadLetterHeaders, murmur2, rangesOutside } from "@millrace/protocol";
import type { NativeOperation } from "../../../../handlers/base/handler.js";
import { BatchCursor } from "../../../../partitions/batch-cursor.js";
import {
  type CountedPartitions,
  type Failure,
  OpenLetters,
} from "../../../../partitions/open-letters.js";
import { COMMITTED, type Partition } from "../../../../partitions/partition.js";
import { headerText } from "../../../../util/header-text.js";
import type { QueueBroker } from "../../services.js";
import { countHeldBack } from "../../storage/held-back-jobs.js";
import { caughtUp } from "../../storage/refusals.js";

const READ_BYTES = 128 * 1024;
/** The time for which one request reads. The next one continues from there. */
const READ_TIME_LIMIT_MS = 200;
/** A fingerprint ends with the low bits of the job's offset, so that nearby jobs never collide. */
const OFFSET_RANGE = 2 ** 20;

function lettersOf({ contentVersion: version, reads }: Partition): OpenLetters {
  if (reads.openLetters?.version !== version) {
    reads.openLetters = { version, letters: new OpenLetters() };
  }
  return reads.openLetters.letters;
}

/** A letter that names no record is a failure of its own. */
function failureOf({ headers, offset: own }: DecodedRecord, partition: number): Failure {
  const field = (name: keyof typeof deadLetterHeaders): string =>
    headerText(headers, deadLetterHeaders[name]) ?? "";
  const [group, topic, offset] = [field("group"), field("topic"), field("offset")];
  const queue = group === topic ? topic : "";
  const place = `${field("partition")} ${offset}`;
  const hasPlace = topic !== "" && /^\d+ \d+$/.test(place);
  // Brokers compare these, so a queue's letters keep this form in every release.
  const source = queue === "" ? `${group} ${topic} ` : "";
  const name = hasPlace ? `${source}${place} ${field("recordTimestamp")}` : `${partition}@${own}`;
  const low = (hasPlace ? Number(offset) : own) & (OFFSET_RANGE - 1);
  return { queue, fingerprint: (murmur2(textBytes(name)) >>> 0) * OFFSET_RANGE + low };
}

export const readFailures: NativeOperation<
  "readFailures",
  QueueBroker & { readonly countedPartitions: CountedPartitions }
> = {
  authorize: { callers: "nodes" },
  audit: "none",
  quota: "exempt",
  async handle(
    { countedPartitions, figureReads, partitions, runtime: { clock, compute } },
    request,
  ) {
    const partition = caughtUp(partitions.led(request.topicId, request.partition));
    const { highWatermark, logStartOffset, wholeLog } = partition;
    const letters = lettersOf(partition);
    letters.keep(rangesOutside(request.finished, { from: logStartOffset, to: highWatermark }));
    const readable = { from: wholeLog.localStartOffset, to: partition.readableEnd(COMMITTED) };
    const readMissing = async (): Promise<void> => {
      const cursor = new BatchCursor(partition, compute, READ_BYTES);
      const deadlineMs = clock.monotonicMs() + READ_TIME_LIMIT_MS;
      let offset = letters.nextUnread(readable);
      for (
        ;
        offset !== undefined && clock.monotonicMs() < deadlineMs;
        offset = letters.nextUnread(readable)
      ) {
        const record = (await cursor.get(offset, COMMITTED)).record(offset);
        letters.add(offset, record === undefined ? null : failureOf(record, request.partition));
      }
    };
    if (letters.nextUnread(readable) !== undefined) {
      const key = `${partition.topicId}/${partition.partition}/letters to ${readable.to}`;
      // The offsets of a failed read are reported as unread.
      await figureReads.counts.get(key, readMissing).catch(() => undefined);
    }
    countedPartitions.noteCount(letters);
    const failures = letters.failuresOf(request.queue);
    const heldBack = readable.to < highWatermark ? await countHeldBack(partition) : undefined;
    // The letters behind an open transaction count as unread, and that transaction's own do not count.
    const hidden = heldBack ? Math.max(0, highWatermark - readable.to - heldBack.count) : 0;
    const unreadCount = Math.max(0, letters.unreadCount - hidden);
    return {
      body: request.wantsCount
        ? {
            fingerprints: [],
            count: failures.reduce((sum, { size }) => sum + size, 0),
            unreadCount,
          }
        : { fingerprints: failures.flatMap((own) => [...own.keys()]), unreadCount },
    };
  },
};
