// Schedules the topic's delayed records again, in one partition of the schedule. They wait until
// the topic is visible, so a repetition finds all that an earlier attempt has written.

import {
  type DecodedRecord,
  murmur2,
  RecordBatchBuilder,
  type RecordInput,
  type TopicId,
  uuidToBytes,
} from "@millrace/protocol";
import {
  copyKey,
  decodeEnvelope,
  dueTimeOf,
  encodeEnvelope,
  sentKey,
  tokenOf,
} from "@millrace/protocol/internal";
import type { IsCommitted } from "../../../cuts/coordinator-state.js";
import { inParallel } from "../../../partitions/in-parallel.js";
import { InternalProducer } from "../../../partitions/internal-producer.js";
import { demandFeature } from "../../../util/missing-feature.js";
import type { Part } from "./part.js";
import { readWaiting } from "./stored-delays.js";

const PAGE_RECORDS = 1_000;
const POLL_MS = 100;

type Readdressed = Omit<RecordInput, "timestamp"> & { readonly key: Uint8Array };

/** The key derives from the original's. With `keepsId`, the original's id cancels the copy. */
function keyOfCopy(original: Uint8Array, topicId: TopicId, keepsId: boolean): Uint8Array {
  const id = uuidToBytes(topicId);
  return keepsId
    ? copyKey(tokenOf(original), { generation: 0, cutNumber: murmur2(id) })
    : sentKey(id.map((byte, at) => byte ^ (original[at] ?? 0)));
}

/** Returns a copy of an envelope for the new topic. */
function readdressed(record: DecodedRecord, topicId: TopicId, keepsId: boolean): Readdressed {
  const envelope = decodeEnvelope(record.value as Uint8Array);
  const timeMs = dueTimeOf(envelope, record.timestamp);
  return {
    key: keyOfCopy(record.key as Uint8Array, topicId, keepsId),
    value: encodeEnvelope({ ...envelope, topicId, isDelay: false, timeMs }),
    headers: record.headers.map(({ key, value }) => ({
      key,
      value: value && new Uint8Array(value),
    })),
  };
}

/** Returns the records that wait for a topic in the running schedule. */
async function waitingFor<T>(
  { broker, partition }: Part,
  topicId: TopicId,
  use: (envelope: DecodedRecord) => T,
) {
  const scheduler = await demandFeature(broker.schedulers, "delayed records").of(
    partition.partition,
  );
  const query = { isWanted: (it: { topicId: TopicId }) => it.topicId === topicId };
  const records = await scheduler.list({ ...query, limit: PAGE_RECORDS, after: undefined }, use);
  for (let page = records; page.length > 0; records.push(...page)) {
    page = await scheduler.list({ ...query, limit: PAGE_RECORDS, after: page.at(-1) }, use);
  }
  return records;
}

export async function loadDelayed(part: Part, isCommitted: IsCommitted): Promise<void> {
  const { assertCurrent, broker, partition, restore, restoreId } = part;
  const { clock, compute } = broker.runtime;
  const sourceId = restore.source.topicId;
  const isDeleted = !broker.controller.image.topicsById.has(sourceId);
  const keepsId = isDeleted && restore.name === restore.source.name;
  const use = (envelope: DecodedRecord): Readdressed => readdressed(envelope, restoreId, keepsId);
  const stored = await readWaiting(part, { isCommitted, use });
  // An open transaction hides the later records, among them those of an earlier attempt.
  for (const { logEndOffset } = partition.log; partition.lastStableOffset < logEndOffset; ) {
    assertCurrent();
    await clock.sleep(POLL_MS);
  }
  // The records that still wait for a deleted topic move, including those that the backup lacks.
  const orphans = isDeleted ? await waitingFor(part, sourceId, use) : [];
  const wanted = new Map(
    [...stored, ...orphans.map(({ content }) => content)].map((it) => [it.key.join(), it]),
  );
  const written = await waitingFor(part, restoreId, ({ key }) => key?.join());
  const keys = new Set(written.map(({ content }) => content));
  const missing = [...wanted.values()].filter(({ key }) => !keys.has(key.join()));
  await inParallel(missing, async (record) => {
    assertCurrent();
    const builder = new RecordBatchBuilder({ initialBytes: 256 });
    builder.append({ ...record, timestamp: clock.nowMs() });
    await InternalProducer.write(partition, builder.build({ compute }));
  });
  // The deleted topic's records have moved.
  const scheduler = await demandFeature(broker.schedulers, "delayed records").of(
    partition.partition,
  );
  await inParallel(orphans, async ({ offset }) => {
    await scheduler.cancelAt(offset, () => true);
  });
}
