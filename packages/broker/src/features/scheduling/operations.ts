// Preparing, listing and cancelling delayed records. The records themselves arrive by `produce`.

import { QUEUES_VERSION } from "@millrace/controller/internal";
import type { DecodedRecord } from "@millrace/protocol";
import { decodeEnvelope, idTokenOf } from "@millrace/protocol/internal";
import type { NativeOperation } from "../../handlers/base/handler.js";
import { enableQueuesAndStreams } from "../../nodes/enable-queues-and-streams.js";
import { within } from "../../util/within.js";
import { demandKey, targetTopic } from "./envelope-check.js";
import { readChanges } from "./schedule-changes.js";
import type { Target } from "./schedule-log.js";
import type { SchedulingBroker } from "./services.js";

const PREVIEW_BYTES = 256;
const CANCEL_TIMEOUT_MS = 20_000;

export const prepareSchedule: NativeOperation<"prepareSchedule", SchedulingBroker> = {
  authorize: { topic: "write", whole: (request) => [request] },
  audit: "none",
  quota: "time",
  async handle(broker, { topicId }, { access }) {
    const { requiresKey } = await targetTopic(broker, topicId, access);
    await broker.schedulers.prepare();
    // A controller of an earlier release may have created the schedule without raising the version.
    if (broker.controller.quorum.metadataVersion < QUEUES_VERSION) {
      await enableQueuesAndStreams(broker);
    }
    return { body: { requiresKey } };
  },
};

function previewOf(record: DecodedRecord) {
  const { key, partition, topicId, value } = decodeEnvelope(record.value as Uint8Array);
  const head = (bytes: Uint8Array | null) =>
    bytes && new Uint8Array(bytes.subarray(0, PREVIEW_BYTES));
  const token = idTokenOf(record.key as Uint8Array);
  const valueBytes = value?.length ?? 0;
  return { token, topicId, partition, key: head(key), value: head(value), valueBytes };
}

export const listScheduled: NativeOperation<"listScheduled", SchedulingBroker> = {
  authorize: { topic: "read", whole: ({ topicId }) => (topicId === null ? [] : [{ topicId }]) },
  audit: "none",
  quota: "time",
  handle: (broker, request, { access, caller }) =>
    caller.inTurn(async () => {
      const scheduler = await broker.schedulers.of(request.partition);
      const nameOf = (topicId: string): string =>
        broker.controller.image.topicsById.get(topicId)?.name ?? "";
      const isWanted = ({ topicId }: Target): boolean =>
        (request.topicId ?? topicId) === topicId &&
        nameOf(topicId) !== "" &&
        access.topicProblem(topicId) === undefined;
      const counts = new Map<string, number>();
      for (const { topicId, waitingCount } of scheduler.lanes.filter(isWanted)) {
        counts.set(nameOf(topicId), (counts.get(nameOf(topicId)) ?? 0) + waitingCount);
      }
      const { after: from, limit } = request;
      const after = from === null ? undefined : { dueAtMs: from.deliverAt, offset: from.offset };
      const listed = await scheduler.list({ isWanted, limit, after }, previewOf);
      return {
        body: {
          topics: Array.from(counts, ([topic, records]) => ({ topic, records })),
          records: listed.map(({ content: { topicId, ...content }, dueAtMs, offset }) => ({
            ...content,
            offset,
            topic: nameOf(topicId),
            deliverAt: dueAtMs,
          })),
        },
      };
    }),
};

export const cancelScheduled: NativeOperation<"cancelScheduled", SchedulingBroker> = {
  // The record names the topic that the caller must be allowed to write.
  authorize: {},
  audit: "none",
  quota: "time",
  async handle(broker, { partition, ...id }, { access }) {
    const scheduler = await broker.schedulers.of(partition);
    const cancelled = scheduler.cancel(id, ({ topicId }, key) => {
      const forbidden = access.topicProblem(topicId, "write");
      if (forbidden !== undefined) {
        throw forbidden;
      }
      demandKey(access, topicId, key);
    });
    const isCancelled = await within(broker.runtime.clock, CANCEL_TIMEOUT_MS, cancelled);
    return { body: { isCancelled } };
  },
};

export const readMirrorSchedule: NativeOperation<"readMirrorSchedule", SchedulingBroker> = {
  authorize: { topic: "read", whole: ({ topicIds }) => topicIds.map((topicId) => ({ topicId })) },
  audit: "none",
  quota: "time",
  handle: (broker, { end, offset: from, partition, topicIds }, { caller }) =>
    caller.inTurn(async () => {
      const { partition: schedule } = await broker.schedulers.of(partition);
      const endOffset = Math.min(end.endOffset, schedule.highWatermark);
      const range = { compute: broker.runtime.compute, from, end: { ...end, endOffset } };
      const wanted = new Set(topicIds);
      return { body: await readChanges(schedule, range, (topicId) => wanted.has(topicId)) };
    }),
};

export const followSchedule: NativeOperation<"followSchedule", SchedulingBroker> = {
  authorize: { callers: "nodes" },
  audit: "none",
  quota: "exempt",
  handle: async ({ schedulers }, request) => ({
    body: await (await schedulers.of(request.partition)).copies.serve(request),
  }),
};
