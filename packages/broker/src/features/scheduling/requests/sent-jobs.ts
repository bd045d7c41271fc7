// Reads the batch of envelopes in a request about unique jobs.

import {
  type DecodedRecord,
  decodeEnvelope,
  type Envelope,
  MillraceError,
  readBatch,
  readBatchHeader,
  type TopicId,
  tokenOf,
  UNIQUE_JOBS_MAX,
} from "@millrace/protocol";
import type { ServerRuntime } from "@millrace/runtime";
import type { Access } from "../../../security/access.js";
import type { SentJob } from "../records/unique-ids.js";
import type { SchedulingBroker } from "../services.js";
import { headFrom } from "../waiting/entry.js";
import { checkEnvelopes } from "./envelope-check.js";

const invalid = (problem: string): MillraceError =>
  new MillraceError("INVALID_REQUEST", `unique jobs need ${problem}`);

/**
 * Reads a client's jobs, and checks them as delayed records.
 * @throws MillraceError why the batch is refused as a whole
 */
export async function admitSentJobs(
  broker: SchedulingBroker,
  topicId: TopicId,
  batch: Uint8Array,
  access: Access,
): Promise<SentJob[]> {
  const { codec, recordCount, sizeBytes } = readBatchHeader(batch);
  if (codec !== "none" || recordCount > UNIQUE_JOBS_MAX || sizeBytes !== batch.length) {
    throw invalid(`one uncompressed batch of at most ${UNIQUE_JOBS_MAX} envelopes`);
  }
  const nowMs = broker.runtime.clock.nowMs();
  const jobs: SentJob[] = [];
  await checkEnvelopes(broker, batch, access, (record, envelope) => {
    jobs.push(sentJobOf(record, envelope, topicId, nowMs));
  });
  return jobs;
}

/** Reads jobs that another broker has admitted. */
export async function readSentJobs(
  { clock, compute }: Pick<ServerRuntime, "clock" | "compute">,
  topicId: TopicId,
  batch: Uint8Array,
): Promise<SentJob[]> {
  const nowMs = clock.nowMs();
  const records = await readBatch(batch, 0, { compute, maxDecompressedBytes: batch.length });
  return Array.from(records, (record) =>
    sentJobOf(record, decodeEnvelope(record.value as Uint8Array), topicId, nowMs),
  );
}

function sentJobOf(
  { headers, key, offset }: DecodedRecord,
  envelope: Envelope,
  topicId: TopicId,
  nowMs: number,
): SentJob {
  const head = headFrom({ headers, key, offset, timestamp: Math.floor(nowMs) }, envelope);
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
}
