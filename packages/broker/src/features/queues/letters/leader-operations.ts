// The steps that the leader of a partition takes for the owner of a dead-letter topic.

import { MillraceError, type Offset, RecordWalker, type RequestOf } from "@millrace/protocol";
import type { NativeOperation } from "../../../handlers/base/handler.js";
import { Sender } from "../../../partitions/appending/sender.js";
import { BatchCursor } from "../../../partitions/batch-cursor.js";
import { COMMITTED, type Partition, UNCOMMITTED } from "../../../partitions/partition.js";
import { InternalProducer } from "../../../partitions/producers/internal-producer.js";
import { NODE_PRINCIPAL } from "../../../security/access.js";
import { jobName, keyName, letterName, offsetsOfNames } from "../answers/leader/named-records.js";
import type { QueueBroker } from "../services.js";
import { caughtUp } from "../storage/refusals.js";

const READ_BYTES = 128 * 1024;
/** An append whose check other writers keep overtaking gives up after this many tries. */
const APPEND_TRIES = 50;

const ofNodes = { authorize: { callers: "nodes" }, audit: "none", quota: "exempt" } as const;

export const readBatches: NativeOperation<"readBatches", QueueBroker> = {
  ...ofNodes,
  async handle({ partitions }, { maxBytes, ...request }) {
    const partition = caughtUp(partitions.led(request.topicId, request.partition));
    const { leaderEpoch, logStartOffset: start } = partition;
    const body = { start, end: Math.max(start, partition.readableEnd(COMMITTED)), leaderEpoch };
    const offset = Math.max(start, request.offset);
    if (maxBytes === 0 || offset >= body.end) {
      return { body };
    }
    const slice = await partition.read({
      offset,
      maxBytes,
      minOneBatch: true,
      isolation: COMMITTED,
    });
    return { body, records: slice.chunks, release: () => slice.release?.() };
  },
};

/** A record that retention, the tier or compaction has taken from the disk is not lost. */
async function lostAmong(
  { partitions, runtime }: QueueBroker,
  partition: Partition,
  places: NonNullable<RequestOf<"findNames">["places"]>,
): Promise<boolean[]> {
  const readBytes = places.length > 1 ? READ_BYTES : "one batch";
  const cursor = new BatchCursor(partition, runtime.compute, readBytes);
  const isCompacted = partitions.deleteRetentionMs(partition.topic) !== undefined;
  const areLost: boolean[] = [];
  /** The timestamps of the batch that was read last. */
  const timestamps = new Map<Offset, number>();
  for (const { offset, timestamp } of places) {
    if (offset < partition.wholeLog.localStartOffset || offset >= partition.highWatermark) {
      areLost.push(offset >= partition.wholeLog.logEndOffset);
    } else {
      if (!timestamps.has(offset)) {
        const batch = await cursor.get(offset, UNCOMMITTED);
        timestamps.clear();
        for (
          const walker = new RecordWalker(batch.header, batch.cut(0, batch.offsets.length));
          walker.next();
        ) {
          timestamps.set(walker.offset, walker.timestamp);
        }
      }
      areLost.push(timestamps.has(offset) ? timestamps.get(offset) !== timestamp : !isCompacted);
    }
  }
  return areLost;
}

export const findNames: NativeOperation<"findNames", QueueBroker> = {
  ...ofNodes,
  async handle(broker, { failedOffsets = [], jobIds = [], keys = [], places = [], ...request }) {
    const partition = caughtUp(broker.partitions.led(request.topicId, request.partition));
    const names = [...jobIds.map(jobName), ...failedOffsets.map((it) => letterName(String(it)))];
    const offsets = [
      ...(await offsetsOfNames(broker, partition, names, { from: 0 })),
      ...(keys.length === 0
        ? []
        : await offsetsOfNames(broker, partition, keys.map(keyName), { from: 0, limit: 1 })),
    ];
    return { body: { offsets, areLost: await lostAmong(broker, partition, places) } };
  },
};

/** Resolves to the guarded ids that have a record, also one that is not committed yet. */
async function takenAmong(
  broker: QueueBroker,
  partition: Partition,
  guards: RequestOf<"appendReplays">["guards"],
): Promise<string[]> {
  const open = guards.filter(({ from }) => from < partition.log.logEndOffset);
  if (open.length === 0) {
    return [];
  }
  const names = open.map(({ jobId }) => jobName(jobId));
  const range = { from: Math.min(...open.map(({ from }) => from)) };
  const offsets = await offsetsOfNames(broker, partition, names, range);
  const isTaken = (from: Offset, at: number): boolean =>
    offsets[at]?.some((it) => it >= from) === true;
  return open.filter(({ from }, at) => isTaken(from, at)).map(({ jobId }) => jobId);
}

/** The check of the guards and the append are one step, so no job of an id can come between them. */
export const appendReplays: NativeOperation<"appendReplays", QueueBroker> = {
  ...ofNodes,
  async handle(broker, { guards, ...request }, { records }) {
    // The check may outlast the request's buffer.
    const batch = new Uint8Array(records);
    const partition = broker.partitions.led(request.topicId, request.partition);
    if (batch.length > 0 && !broker.registration.isDone) {
      throw new MillraceError("STORAGE_FULL", "the disk is so full that this broker only reads");
    }
    for (let tries = 0; tries < APPEND_TRIES; tries++) {
      const { leaderEpoch } = partition;
      const { logEndOffset } = partition.log;
      const taken = await takenAmong(broker, partition, guards);
      if (taken.length > 0 || batch.length === 0) {
        return { body: { taken, end: 0 } };
      }
      const appending = partition.appender.append({
        batch,
        isBorrowed: false,
        acks: -1,
        nowMs: broker.runtime.clock.nowMs(),
        sender: new Sender(),
        writer: NODE_PRINCIPAL,
        precondition: () =>
          guards.length === 0 ||
          (partition.leaderEpoch === leaderEpoch && partition.log.logEndOffset === logEndOffset),
      });
      // The wait for the replicas begins with the append, because a rollback frees the offsets.
      const outcome = appending instanceof Promise ? await appending : appending;
      if (outcome.ok) {
        await InternalProducer.whenReplicated(partition, outcome.lastOffset).catch(
          (error: Error) => {
            throw partition.durabilityError(error);
          },
        );
        return { body: { taken, end: outcome.lastOffset + 1 } };
      }
      if (outcome.error !== "KEY_PENDING") {
        const code = partition.leader?.handsOver() ? "KAFKA_STORAGE_ERROR" : outcome.error;
        throw new MillraceError(code, outcome.message);
      }
    }
    throw new MillraceError(
      "OFFSET_NOT_AVAILABLE",
      "new jobs keep overtaking the retry; try again",
    );
  },
};
