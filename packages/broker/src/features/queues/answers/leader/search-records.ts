// Finds a record of any age by its name and a header. Clients find a job's result and its dead
// letter this way.

import { textBytes } from "@millrace/client-core";
import type { DecodedRecord, ResponseOf } from "@millrace/protocol";
import { cutBatch, LETTER_OFFSET_HEADER } from "@millrace/protocol";
import { type Compute, createTextDecoder } from "@millrace/runtime";
import type { NativeOperation } from "../../../../handlers/base/handler.js";
import type { OpenBatch } from "../../../../partitions/batch-cursor.js";
import { COMMITTED } from "../../../../partitions/partition.js";
import type { QueueBroker } from "../../services.js";
import { caughtUp } from "../../storage/refusals.js";
import { CONTENT_BYTES_MAX, copyOf } from "./job-content.js";
import { hasHeader, jobName, letterName, offsetsOfNames, visitNamed } from "./named-records.js";

type Found = NonNullable<ResponseOf<"searchRecords">["record"]>;

const HEADERS_MAX = 64;
const HEADER_BYTES_MAX = 4_096;

const decoder = createTextDecoder();

export function foundOf(record: DecodedRecord, maxBytes: number): Found {
  const { headers, key, offset, timestamp, value } = record;
  const own = headers.filter((it) => it.key.startsWith("__") && it.key.length <= HEADER_BYTES_MAX);
  return {
    offset,
    timestamp,
    key: copyOf(key, maxBytes),
    value: copyOf(value, maxBytes),
    valueBytes: value?.length ?? 0,
    headers: own.slice(0, HEADERS_MAX).map((header) => ({
      key: header.key,
      value: header.value ? decoder.decode(header.value.subarray(0, HEADER_BYTES_MAX)) : "",
    })),
  };
}

interface Match {
  readonly record: DecodedRecord;
  readonly batch: OpenBatch;
}

function batchOf({ batch, record }: Match, compute: Compute): Uint8Array | undefined {
  const index = batch.indexOf(record.offset);
  const part = batch.cut(index, index + 1);
  return part.length > CONTENT_BYTES_MAX
    ? undefined
    : cutBatch(batch.bytes, { parts: [part], recordCount: 1 }, compute);
}

export const searchRecords: NativeOperation<"searchRecords", QueueBroker> = {
  authorize: { topic: "read", whole: ({ topicId }) => [{ topicId }] },
  audit: "none",
  quota: "time",
  async handle(broker, request) {
    const { header, maxBytes, sinceMs, wantsLast } = request;
    const partition = caughtUp(broker.partitions.led(request.topicId, request.partition));
    const start = sinceMs < 0 ? 0 : await partition.wholeLog.searchStart(sinceMs);
    const offset = Math.max(start, request.offset);
    if (request.names !== undefined) {
      const names = request.names.map(jobName);
      const offsets = await offsetsOfNames(broker, partition, names, { from: offset });
      const lastOffsets = offsets.map((own) => own.reduce((last, it) => Math.max(last, it), -1));
      const counts = request.withCounts ? offsets.map((own) => new Set(own).size) : undefined;
      return { body: { record: null, nextOffset: null, lastOffsets, counts } };
    }
    const wanted = textBytes(header?.value ?? "");
    let found: Match | undefined;
    const letter = header?.key === LETTER_OFFSET_HEADER ? letterName(header.value) : undefined;
    const name = request.name === null ? letter : jobName(request.name);
    const query = { partition, isolation: COMMITTED, name, offset } as const;
    const nextOffset = await visitNamed(broker, query, (record, batch) => {
      if (record.timestamp < sinceMs || (header && !hasHeader(record, header.key, wanted))) {
        return false;
      }
      found = { record, batch };
      return !wantsLast;
    });
    const batch = found && request.withBatch ? batchOf(found, broker.runtime.compute) : undefined;
    return { body: { record: found ? foundOf(found.record, maxBytes) : null, nextOffset, batch } };
  },
};
