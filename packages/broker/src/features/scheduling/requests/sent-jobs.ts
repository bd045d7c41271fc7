// Reads the batch of envelopes in a request about unique jobs.

import { MillraceError, readBatch, readBatchHeader, type TopicId } from "@millrace/protocol";
import { decodeEnvelope, tokenOf, UNIQUE_JOBS_MAX } from "@millrace/protocol/internal";
import type { ServerRuntime } from "@millrace/runtime";
import { type Entry, headFrom } from "../log/entry.js";

export interface SentJob {
  readonly recordId: string;
  /** The sender's random token, which all attempts share. */
  readonly token: string;
  /** Its bytes are views of the batch. A delay counts from the reading. */
  readonly entry: Entry;
  /** Present if the sender gave the time as a delay. */
  readonly delayMs: number | undefined;
}

const invalid = (problem: string): MillraceError =>
  new MillraceError("INVALID_REQUEST", `unique jobs need ${problem}`);

/** @throws MillraceError `INVALID_REQUEST` */
export function checkJobBatch(batch: Uint8Array): void {
  const { codec, recordCount, sizeBytes } = readBatchHeader(batch);
  if (codec !== "none" || recordCount > UNIQUE_JOBS_MAX || sizeBytes !== batch.length) {
    throw invalid(`one uncompressed batch of at most ${UNIQUE_JOBS_MAX} envelopes`);
  }
}

/**
 * @param batch a batch that has passed `checkEnvelopes`
 * @throws MillraceError `INVALID_REQUEST`
 */
export async function readSentJobs(
  { clock, compute }: Pick<ServerRuntime, "clock" | "compute">,
  topicId: TopicId,
  batch: Uint8Array,
): Promise<SentJob[]> {
  const timestamp = Math.floor(clock.nowMs());
  const records = await readBatch(batch, 0, { compute, maxDecompressedBytes: batch.length });
  return Array.from(records, ({ headers, key, offset, value }) => {
    const envelope = decodeEnvelope(value as Uint8Array);
    const head = headFrom({ headers, key, offset, timestamp }, envelope);
    const token = tokenOf(head.envelopeKey);
    if (head.topicId !== topicId || !head.label || !head.isReplacement || head.jobToken !== token) {
      throw invalid("the request's topic, an id with the mark of a replacement, and their tokens");
    }
    return {
      recordId: head.label.name,
      token,
      entry: Object.assign(head, { key: envelope.key, value: envelope.value, headers }),
      delayMs: envelope.isDelay ? envelope.timeMs : undefined,
    };
  });
}
