// The whole value and the headers of a job's record, for a response.

import type { DecodedRecord, ResponseOf } from "@millrace/protocol";
import { JOB_PREVIEW_BYTES } from "@millrace/protocol";
import { Budget } from "@millrace/runtime";

export type JobContent = NonNullable<ResponseOf<"findJob">["content"]>;

/** A larger record has its batch nearly to itself, so a client fetches it as cheaply. */
const CONTENT_BYTES_MAX = 1024 * 1024;
const CONTENT_HEADERS_MAX = 1_000;
/** A list's response ends with the job that passes this size. */
export const LIST_BYTES = new Budget("queue.list.bytes", 1024 * 1024);

export const bytesOf = (content: JobContent | undefined): number =>
  content?.headers.reduce(
    (sum, header) => sum + header.key.length + (header.value?.length ?? 0),
    content.value?.length ?? 0,
  ) ?? 0;

/** Returns a copy, which frees the batch, of at most `maxBytes`. */
export const copyOf = (bytes: Uint8Array | null, maxBytes?: number): Uint8Array | null =>
  bytes && new Uint8Array(bytes.subarray(0, maxBytes));

export function contentOf(record: DecodedRecord): JobContent | undefined {
  const { headers, value } = record;
  return bytesOf(record) > CONTENT_BYTES_MAX || headers.length > CONTENT_HEADERS_MAX
    ? undefined
    : {
        value: copyOf(value),
        headers: headers.map((it) => ({ key: it.key, value: copyOf(it.value) })),
      };
}

/** A list gives the content only if the job's preview lacks a part of the value. */
export const listedContentOf = (record: DecodedRecord): JobContent | undefined =>
  (record.value?.length ?? 0) > JOB_PREVIEW_BYTES ? contentOf(record) : undefined;
