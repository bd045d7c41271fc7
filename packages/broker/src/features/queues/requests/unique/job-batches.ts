// Divides the new jobs of a turn into batches.

import {
  RECORD_BATCH_HEADER_BYTES,
  RecordBatchBuilder,
  type RecordInput,
} from "@millrace/protocol";
import type { Compute } from "@millrace/runtime";
import { Budget } from "@millrace/runtime";
import type { SentJob } from "../../../scheduling/shared.js";

const BATCH_BYTES = new Budget("queue.unique.batch.bytes", 256 * 1024);

interface BatchForm {
  readonly compute: Compute;
  readonly maxBytes?: number;
  readonly recordOf: (job: SentJob) => RecordInput;
}

export interface JobBatch {
  readonly jobs: readonly SentJob[];
  readonly bytes: Uint8Array;
}

/** Only a batch of one job may exceed the limit. */
export function batchesOf(
  jobs: readonly SentJob[],
  { compute, maxBytes = BATCH_BYTES.limit, recordOf }: BatchForm,
): JobBatch[] {
  const parts: { readonly jobs: SentJob[]; readonly builder: RecordBatchBuilder }[] = [];
  let room = 0;
  for (const job of jobs) {
    const record = recordOf(job);
    const bytes = RecordBatchBuilder.estimateBytes(record);
    let part = parts.at(-1);
    if (part === undefined || bytes > room) {
      part = { jobs: [], builder: new RecordBatchBuilder() };
      parts.push(part);
      room = Math.min(maxBytes, BATCH_BYTES.limit) - RECORD_BATCH_HEADER_BYTES;
    }
    part.jobs.push(job);
    part.builder.append(record);
    room -= bytes;
  }
  return parts.map((part) => ({ jobs: part.jobs, bytes: part.builder.build({ compute }) }));
}
