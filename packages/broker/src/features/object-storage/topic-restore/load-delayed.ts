// Schedules the topic's delayed records again, in one partition of the schedule. They wait until
// the topic is visible, so a repetition finds all that an earlier attempt has written.

import {
  type DecodedRecord,
  murmur2,
  partitionForKey,
  RecordBatchBuilder,
  type TopicId,
  uuidToBytes,
} from "@millrace/protocol";
import { copyKey, sentKey, tokenOf } from "@millrace/protocol/internal";
import type { IsCommitted } from "../../../cuts/coordinator-state.js";
import { inParallel } from "../../../partitions/in-parallel.js";
import { InternalProducer } from "../../../partitions/internal-producer.js";
import { demandFeature } from "../../../util/missing-feature.js";
import { enableLabels } from "../../scheduling/enable-labels.js";
import {
  type Entry,
  type EntryHead,
  enclose,
  headOf,
  nameOf,
  openEnvelope,
  originOf,
  ownNameOf,
} from "../../scheduling/entry.js";
import type { Scheduler } from "../../scheduling/scheduler.js";
import type { Part } from "./part.js";
import { readWaiting } from "./stored-delays.js";

const PAGE_RECORDS = 1_000;
const POLL_MS = 100;

/** The key derives from the original's. With `keepsId`, the original's id cancels the copy. */
function keyOfCopy(original: Uint8Array, topicId: TopicId, keepsId: boolean): Uint8Array {
  const id = uuidToBytes(topicId);
  return keepsId
    ? copyKey(tokenOf(original), { generation: 0, cutNumber: murmur2(id) })
    : sentKey(id.map((byte, at) => byte ^ (original[at] ?? 0)));
}

/** Returns a copy of an entry for the new topic. */
function readdressed(entry: Entry, topicId: TopicId, keepsId: boolean): Entry {
  const envelopeKey = keyOfCopy(entry.envelopeKey, topicId, keepsId);
  const { label } = entry;
  if (!label?.origin) {
    return { ...entry, topicId, envelopeKey };
  }
  const firstKey = copyKey(label.origin.token, { generation: 0, cutNumber: 0 });
  const token = tokenOf(keyOfCopy(firstKey, topicId, keepsId));
  const origin = { ...label.origin, token, isIdPlace: false };
  return { ...entry, topicId, envelopeKey, label: { ...label, origin } };
}

/** An entry that is newer than the backup may name a partition that the restored topic lacks. */
function placed(entry: Entry, partitionCount: number): Entry {
  const { key, partition } = entry;
  if (partition < partitionCount) {
    return entry;
  }
  const place = key === null ? partition % partitionCount : partitionForKey(key, partitionCount);
  return { ...entry, partition: place };
}

/** Returns what an entry shares with its later versions. */
const identityOf = (entry: EntryHead): string =>
  entry.label?.kind === "schedule" ? nameOf.schedule(entry.label.name) : originOf(entry).token;

/** Returns the backup's entries that the running schedule has no later version of, and those. */
function merged(stored: readonly Entry[], orphans: readonly Entry[]): Entry[] {
  // The restored topic lacks the deliveries after the backup, so their receipts do not count.
  const later = orphans.filter(({ label }) => label?.kind !== "receipt");
  const records = later.filter(({ label }) => label?.kind === "record");
  const replaced = new Set([
    ...later.map(identityOf),
    ...records.flatMap((it) => ownNameOf(it) ?? []),
  ]);
  const kept = stored.filter(
    (it) => !replaced.has(identityOf(it)) && !replaced.has(ownNameOf(it) ?? ""),
  );
  // A cancellation concerns the sends before it.
  const all = [...kept, ...later.sort((a, b) => a.offset - b.offset)];
  return [...new Map(all.map((entry) => [identityOf(entry), entry])).values()];
}

/** A schedule's id is unique, so a schedule returns only to its topic's name, and if its id is free. */
async function withoutTakenSchedules(
  { broker, restore }: Part,
  scheduler: Scheduler,
  entries: readonly Entry[],
): Promise<readonly Entry[]> {
  if (!entries.some(({ label }) => label?.kind === "schedule")) {
    return entries;
  }
  const running = await scheduler.labelled.schedules.list();
  const { topicsById } = broker.controller.image;
  const taken = new Set(running.filter((it) => topicsById.has(it.topicId)).map(({ id }) => id));
  const isRenamed = restore.name !== restore.source.name;
  return entries.filter(
    ({ label }) => label?.kind !== "schedule" || !(isRenamed || taken.has(label.name)),
  );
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
  const partitionCount = broker.controller.image.topicsById.get(restoreId)?.partitions.length ?? 1;
  const use = (envelope: DecodedRecord): Entry =>
    placed(readdressed(openEnvelope(envelope), restoreId, keepsId), partitionCount);
  const stored = await readWaiting(part, { isCommitted, use });
  // An open transaction hides the later records, among them those of an earlier attempt.
  for (const { logEndOffset } = partition.log; partition.lastStableOffset < logEndOffset; ) {
    assertCurrent();
    await clock.sleep(POLL_MS);
  }
  // The records that still wait for a deleted topic move, including those that the backup lacks.
  const orphans = isDeleted ? await waitingFor(part, sourceId, use) : [];
  const wanted = merged(
    stored,
    orphans.map(({ content }) => content),
  );
  const written = await waitingFor(part, restoreId, (envelope) => identityOf(headOf(envelope)));
  const present = new Set(written.map(({ content }) => content));
  const scheduler = await demandFeature(broker.schedulers, "delayed records").of(
    partition.partition,
  );
  const missing = wanted.filter((entry) => !present.has(identityOf(entry)));
  await (missing.some(({ label }) => label !== undefined) && enableLabels(broker));
  await inParallel(await withoutTakenSchedules(part, scheduler, missing), async (entry) => {
    assertCurrent();
    const builder = new RecordBatchBuilder({ initialBytes: 256 });
    builder.append({ ...enclose(entry, entry.envelopeKey), timestamp: clock.nowMs() });
    await InternalProducer.write(partition, builder.build({ compute }));
  });
  // The deleted topic's records have moved.
  await inParallel(orphans, ({ offset }) => scheduler.records.cancelAt(offset));
}
