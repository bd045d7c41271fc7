// A plain `promote --now` keeps the records that arrived after the stored cut. Some of them are
// deliveries of delayed records that the cut still counts as waiting. Equal records are
// interchangeable, so their content identifies them.

import type { TopicImage } from "@millrace/controller";
import {
  batchHeaders,
  type DecodedRecord,
  RECORD_ID_BYTES_MAX,
  type RequestOf,
  readBatch,
  SCHEDULE_ID_HEADER,
  SCHEDULE_TIME_HEADER,
} from "@millrace/protocol";
import { LASTING_PRODUCER_EPOCH } from "@millrace/storage";
import { type StoredCut, topicsAtCut } from "../../../cuts/stored-cut.js";
import { DECOMPRESSED_BYTES_MAX } from "../../../partitions/appending/compressed-contents.js";
import { STORED } from "../../../partitions/partition.js";
import { headerText } from "../../../util/header-text.js";
import type { Switch } from "../../feature-state.js";
import { digestOf } from "../copies/delay-copies.js";
import type { OwnDelayLog } from "./own-delay-log.js";

interface Deliveries {
  /** The number of delivered records with each digest. */
  readonly counts: Map<string, number>;
  /** The latest delivered run of each schedule. */
  readonly runs: Map<string, RequestOf<"followSchedule">["runs"][number]>;
  newestMs: number;
}

/** Returns the cut with those records among its finished ones. Needs the pass's progress. */
export async function withLateDeliveries(
  pass: Switch,
  own: OwnDelayLog,
  cut: StoredCut,
): Promise<StoredCut> {
  if (cut.schedule.length === 0) {
    return cut;
  }
  const { counts, newestMs, runs } = await findDeliveries(pass, cut);
  const schedule = [...cut.schedule];
  for (const partition of counts.size > 0 ? own.partitions : []) {
    const before = schedule[partition];
    const finished = new Set(before?.finished);
    const { digests, tokens } = await own.listDue(partition, newestMs, [...runs.values()]);
    for (const [index, token] of tokens.entries()) {
      const digest = digests[index] ?? "";
      const count = counts.get(digest) ?? 0;
      if (count > 0 && !finished.has(token)) {
        counts.set(digest, count - 1);
        finished.add(token);
      }
    }
    if (before !== undefined) {
      schedule[partition] = { ...before, finished: [...finished] };
    }
  }
  return { ...cut, schedule };
}

async function findDeliveries(pass: Switch, cut: StoredCut): Promise<Deliveries> {
  const atCut = topicsAtCut(cut, pass.image, pass.mirror);
  const found: Deliveries = { counts: new Map(), runs: new Map(), newestMs: -1 };
  for (const { topic } of pass.topics("copying").filter((it) => atCut.has(it.topic.topicId))) {
    const { topicId } = topic;
    for (const { endOffset, partition } of pass.settled(topic)) {
      const offset = atCut.get(topicId)?.partitions[partition]?.endOffset ?? 0;
      for await (const record of deliveriesIn(pass, topic, { partition, offset, endOffset })) {
        const { headers, key, timestamp, value } = record;
        const digest = digestOf({ topicId, partition, key, value, headers }, pass.broker.runtime);
        found.counts.set(digest, (found.counts.get(digest) ?? 0) + 1);
        found.newestMs = Math.max(found.newestMs, timestamp);
        noteRun(found, topicId, record);
      }
    }
  }
  return found;
}

function noteRun(
  { runs }: Deliveries,
  topicId: string,
  { headers, timestamp }: DecodedRecord,
): void {
  const id = headerText(headers, SCHEDULE_ID_HEADER) ?? "";
  const dueAt = Number(headerText(headers, SCHEDULE_TIME_HEADER));
  const name = `${topicId} ${id}`;
  // Any delayed record can have these headers, but no run is delivered before it is due.
  const isRun =
    id.length <= RECORD_ID_BYTES_MAX && Number.isSafeInteger(dueAt) && dueAt <= timestamp;
  if (isRun && dueAt > (runs.get(name)?.dueAt ?? 0)) {
    runs.set(name, { topicId, id, dueAt });
  }
}

async function* deliveriesIn(
  { broker, own }: Switch,
  topic: TopicImage,
  range: { readonly partition: number; readonly offset: number; readonly endOffset: number },
): AsyncGenerator<DecodedRecord> {
  const limits = { compute: broker.runtime.compute, maxDecompressedBytes: DECOMPRESSED_BYTES_MAX };
  for (let { offset } = range; offset < range.endOffset;) {
    const { nextOffset, records } = await own.read(topic, range.partition, offset, STORED);
    for (const { header, position } of batchHeaders(records)) {
      if (header.producerEpoch === LASTING_PRODUCER_EPOCH && !header.isControl) {
        yield* await readBatch(records, position, limits);
      }
    }
    offset = nextOffset;
  }
}
