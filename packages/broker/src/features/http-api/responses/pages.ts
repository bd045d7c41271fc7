// Reading as one response: a page at once, or a long poll.

import type { Clock, HttpResponse } from "@millrace/runtime";
import { text } from "../../../http/responses.js";
import { inChunks } from "../reading/chunks.js";
import type { ReadRequest } from "../reading/read-request.js";
import type { EncodedRecord } from "../reading/shared-reads.js";
import { type Step, type TopicReader, take } from "../reading/topic-reader.js";

/** Proxies commonly cut a connection that is silent for 30 seconds. */
export const LONG_POLL_MS = 25_000;
/** The time that a page waits for a partition's new leader. */
export const FAILOVER_MS = 3_000;

/** @throws MillraceError also a retriable one, if a failure leaves the page empty */
export async function page(
  reader: TopicReader,
  { live, maxRecords }: ReadRequest,
  clock: Clock,
): Promise<HttpResponse> {
  const deadlineMs = clock.monotonicMs() + (live === undefined ? FAILOVER_MS : LONG_POLL_MS);
  for (;;) {
    const step = await reader.step();
    const records = [...take(step, maxRecords)];
    const leftMs = deadlineMs - clock.monotonicMs();
    const isOver = leftMs <= 0 || !reader.isOpen;
    if (records.length > 0 || (live === undefined && step.isUpToDate)) {
      return pageOf(step, records);
    }
    if (isOver && step.problem !== undefined) {
      throw step.problem;
    }
    if (isOver) {
      return pageOf(step, records);
    }
    await reader.pause(step, leftMs);
  }
}

function pageOf(step: Step, records: readonly EncodedRecord[]): HttpResponse {
  const headers = { "content-type": "application/json" };
  const pieces = piecesOf(step, records);
  return records.some(({ isLarge }) => isLarge)
    ? { ...text(200, "", headers), stream: streamOf(pieces) }
    : text(200, [...pieces].join(""), headers);
}

function* piecesOf(
  { cursor, isUpToDate, mayBeOutdated, reads }: Step,
  records: readonly EncodedRecord[],
): Generator<string> {
  const readCount = reads.reduce((sum, read) => sum + read.records.length, 0);
  const upToDate = isUpToDate && records.length === readCount;
  const doubt = mayBeOutdated === true ? ',"mayBeOutdated":true' : "";
  yield '{"records":[';
  for (const [index, { json }] of records.entries()) {
    yield index === 0 ? "\n" : ",\n";
    yield* json;
  }
  yield `${records.length === 0 ? "" : "\n"}],"cursor":"${cursor}","upToDate":${upToDate}${doubt}}\n`;
}

async function* streamOf(pieces: Iterable<string>): AsyncGenerator<string> {
  yield* inChunks(pieces);
}
