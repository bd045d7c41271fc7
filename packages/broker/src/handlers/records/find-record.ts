// Finds records by their ids: one for a client, or a batch's for another partition's leader.

import { textBytes } from "@millrace/client-core";
import { encodeDuplicates, MillraceError } from "@millrace/protocol";
import type { Needs } from "../../broker-services.js";
import type { PartitionIds } from "../../partitions/record-ids/partition-ids.js";
import type { NativeOperation } from "../base/handler.js";

type Services = Needs<"controller" | "partitions">;

const idsOf = ({ partitions }: Services, topicId: string, partition: number): PartitionIds =>
  partitions.led(topicId, partition).appender.recordIds;

export const findRecord: NativeOperation<"findRecord", Services> = {
  // Writers may ask too, because a send tells them the same.
  authorize: { topic: "describe", whole: ({ topicId }) => [{ topicId }] },
  audit: "none",
  quota: "time",
  async handle(broker, { partition, recordId, topicId }, { access }) {
    access.demandBeyondKeys(topicId);
    const found = await idsOf(broker, topicId, partition).find([{ id: textBytes(recordId) }]);
    const { offset = -1, timestamp = -1 } = found.get(0) ?? {};
    return { body: { offset, timestamp } };
  },
};

export const findDuplicates: NativeOperation<"findDuplicates", Services> = {
  authorize: { callers: "nodes" },
  audit: "none",
  quota: "exempt",
  async handle(broker, request) {
    const { asking, contents, partitionCount, partitions, topicId } = request;
    // A leader that lacks the new partitions would store an id without asking them.
    if (broker.controller.image.topicsById.get(topicId)?.partitions.length !== partitionCount) {
      throw new MillraceError("RECORD_ID_PENDING", "the topic is getting partitions");
    }
    // The connection reuses the request's bytes.
    const queries = request.recordIds.map((id, place) => ({
      id: new Uint8Array(id),
      checksum: contents[place]?.checksum,
      digest: contents[place]?.digest || undefined,
    }));
    const found = await Promise.all(
      partitions.map(async (partition) => [
        ...(await idsOf(broker, topicId, partition).findFor(asking, queries, request)),
      ]),
    );
    const firsts = new Map(found.flat());
    const restsMs = Array.from(
      request.wantsRests === true ? firsts.values() : [],
      ({ restMs = 0 }) => Math.min(restMs, Number.MAX_SAFE_INTEGER),
    );
    return { body: { duplicates: encodeDuplicates(firsts), restsMs } };
  },
};
