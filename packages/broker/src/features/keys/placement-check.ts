// Checks that a topic which has just got `key.index` has each key in its partition. The leader of the
// first partition asks all leaders, a part of a log at a time, and tells the controller the result.
// The leaders already refuse misplaced records, so the result stays true.

import type { TopicImage } from "@millrace/controller";
import { keyCheckProblems, keyChecks } from "@millrace/controller";
import {
  MillraceError,
  type Offset,
  partitionForKey,
  type RecordBatch,
  type RequestOf,
  type ResponseOf,
} from "@millrace/protocol";
import type { Needs } from "../../broker-services.js";
import { PLACEMENT_REMEDY } from "../../partitions/names/key-placement.js";
import { LeaderLog, SCAN_BYTES } from "./log/leader-log.js";

const READS_PER_REQUEST = 64;
/** The request that turns the setting on waits this long for the result. */
const RESULT_WAIT_MS = 20_000;
const RETRY_MS = 100;

export type CheckServices = Needs<"controller" | "nodeId" | "nodes" | "partitions" | "runtime">;

/** Checks the next part of a log that this broker leads. */
export async function checkPart(
  broker: CheckServices,
  request: RequestOf<"checkKeys">,
): Promise<ResponseOf<"checkKeys">> {
  const partition = broker.partitions.led(request.topicId, request.partition);
  const placement = partition.names.keyPlacement;
  if (placement === undefined) {
    throw new MillraceError("KEY_PENDING", "the leader has not learned of key.index yet");
  }
  const log = new LeaderLog(partition, broker.runtime);
  const misplacedIn = (batch: RecordBatch): Offset | undefined =>
    [...batch].find(
      ({ key, offset }) =>
        key !== null &&
        offset >= partition.logStartOffset &&
        partitionForKey(key, placement.partitionCount) !== placement.partition,
    )?.offset;
  const to = partition.log.logEndOffset;
  let from = Math.max(request.fromOffset, partition.logStartOffset);
  let misplaced: Offset | undefined;
  for (let reads = 0; from < to && misplaced === undefined && reads < READS_PER_REQUEST; reads++) {
    from = await log.scan({ from, to, maxBytes: SCAN_BYTES.limit }, (facts, batch) => {
      misplaced ??= batch && !log.isAborted(facts) ? misplacedIn(batch) : undefined;
    });
    await log.nextTurn();
  }
  const problem =
    misplaced === undefined
      ? null
      : `key.index was turned off again, because the record at ${partition.topic}-${partition.partition}@${misplaced} is not in the partition of its key. The topic has got more partitions, or a producer has chosen them in another way. Copy the records into a new topic with key.index. ${PLACEMENT_REMEDY}`;
  return { nextOffset: from < to ? from : -1, problem };
}

export class PlacementChecks {
  readonly #broker: CheckServices;
  /** By topic id. */
  readonly #running = new Set<string>();
  #isClosed = false;

  constructor(broker: CheckServices) {
    this.#broker = broker;
  }

  /** Starts the checks that are this broker's task. It runs after each change of the metadata. */
  review(): void {
    for (const [topicId, checkId] of keyChecks.all(this.#broker.controller.image)) {
      if (!this.#running.has(topicId) && this.#ownTopic(topicId, checkId) !== undefined) {
        this.#running.add(topicId);
        void this.#run(topicId, checkId).then(() => {
          this.#running.delete(topicId);
          this.review();
        });
      }
    }
  }

  /** Resolves to undefined if the check has passed, or takes longer. */
  async problemOf(topic: string): Promise<string | undefined> {
    const { controller, runtime } = this.#broker;
    const topicId = controller.image.topicsByName.get(topic)?.topicId ?? "";
    const untilMs = runtime.clock.monotonicMs() + RESULT_WAIT_MS;
    while (
      keyChecks.has(controller.image, topicId) &&
      runtime.clock.monotonicMs() < untilMs &&
      !this.#isClosed
    ) {
      await runtime.clock.sleep(RETRY_MS);
    }
    return keyCheckProblems.get(controller.image, topicId);
  }

  close(): void {
    this.#isClosed = true;
  }

  #ownTopic(topicId: string, checkId: string): TopicImage | undefined {
    const { controller, nodeId } = this.#broker;
    const topic = controller.image.topicsById.get(topicId);
    const isOpen = !this.#isClosed && keyChecks.get(controller.image, topicId) === checkId;
    return isOpen && topic?.partitions[0]?.leader === nodeId ? topic : undefined;
  }

  /** Never rejects. Health shows a check that takes long. */
  async #run(topicId: string, checkId: string): Promise<void> {
    const { controller, nodes, runtime } = this.#broker;
    const subject = controller.image.topicsById.get(topicId)?.name ?? topicId;
    const work = { operation: "checking the keys for key.index", subject };
    let next = { topicId, partition: 0, fromOffset: 0 };
    let problem: string | null = null;
    for (
      let topic = this.#ownTopic(topicId, checkId);
      topic;
      topic = this.#ownTopic(topicId, checkId)
    ) {
      const { partition } = next;
      const leader = topic.partitions[partition]?.leader;
      try {
        if (leader === undefined || problem !== null) {
          await controller.submit("endKeyCheck", { topicId, checkId, problem });
          await runtime.clock.sleep(RETRY_MS);
          continue;
        }
        runtime.stalls?.retrying(
          work,
          `it has reached offset ${next.fromOffset} of partition ${partition}`,
        );
        const { body } = await nodes.request(leader, "checkKeys", next, { channel: "record-ids" });
        problem = body.problem;
        next =
          body.nextOffset < 0
            ? { topicId, partition: partition + 1, fromOffset: 0 }
            : { topicId, partition, fromOffset: body.nextOffset };
      } catch (error) {
        runtime.stalls?.retrying(work, error);
        await runtime.clock.sleep(RETRY_MS);
      }
    }
    runtime.stalls?.resolved(work);
    if (problem !== null) {
      runtime.logger.error({ topic: subject }, problem);
    }
  }
}
