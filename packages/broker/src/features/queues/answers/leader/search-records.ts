// Finds a record of any age by its name and a header. Clients find a job's result and its dead
// letter this way.

import { textBytes } from "@millrace/client-core";
import type { DecodedRecord, ResponseOf } from "@millrace/protocol";
import { LETTER_OFFSET_HEADER } from "@millrace/protocol";
import { createTextDecoder } from "@millrace/runtime";
import type { NativeOperation } from "../../../../handlers/base/handler.js";
import { COMMITTED } from "../../../../partitions/partition.js";
import type { QueueBroker } from "../../services.js";
import { caughtUp } from "../../storage/refusals.js";
import { copyOf } from "./job-content.js";
import { hasHeader, jobName, letterName, visitNamed } from "./named-records.js";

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

export const searchRecords: NativeOperation<"searchRecords", QueueBroker> = {
  authorize: { topic: "read", whole: ({ topicId }) => [{ topicId }] },
  audit: "none",
  quota: "time",
  async handle(broker, request) {
    const { header, maxBytes, sinceMs, wantsLast } = request;
    const partition = caughtUp(broker.partitions.led(request.topicId, request.partition));
    const start = sinceMs < 0 ? 0 : await partition.wholeLog.searchStart(sinceMs);
    const offset = Math.max(start, request.offset);
    const wanted = textBytes(header?.value ?? "");
    let found: DecodedRecord | undefined;
    const letter = header?.key === LETTER_OFFSET_HEADER ? letterName(header.value) : undefined;
    const name = request.name === null ? letter : jobName(request.name);
    const query = { partition, isolation: COMMITTED, name, offset } as const;
    const nextOffset = await visitNamed(broker, query, (record) => {
      if (record.timestamp < sinceMs || (header && !hasHeader(record, header.key, wanted))) {
        return false;
      }
      found = record;
      return !wantsLast;
    });
    return { body: { record: found ? foundOf(found, maxBytes) : null, nextOffset } };
  },
};
