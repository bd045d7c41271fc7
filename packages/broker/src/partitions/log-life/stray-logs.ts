// The logs that a start finds on disk, and that are none of this node's. Those of deleted topics and
// of replicas that went elsewhere are deleted. Others are set aside, never deleted.

import { type ClusterMetadata, METADATA_TOPIC } from "@millrace/controller";
import type { ServerRuntime } from "@millrace/runtime";
import type { Log, LogManager } from "@millrace/storage";
import { mayBeOfEarlierLife } from "./earlier-life.js";

interface Options {
  readonly controller: ClusterMetadata;
  readonly logs: LogManager;
  readonly runtime: Pick<ServerRuntime, "logger">;
}

type LogOrigin = "own" | "removed" | "earlier life" | "unknown";

function originOf(log: Log, controller: ClusterMetadata): LogOrigin {
  const { topicsById, topicsByName } = controller.image;
  // A log that lost its id is known by its name: to set it aside would hide acknowledged records.
  const topic = log.isTopicIdLost ? topicsByName.get(log.topic) : topicsById.get(log.topicId);
  const partition = topic?.name === log.topic ? topic.partitions[log.partition] : undefined;
  const isReplica = partition?.replicas.includes(controller.nodeId) === true;
  if (isReplica && log.logEndOffset > 0 && mayBeOfEarlierLife(controller, partition, log)) {
    return "earlier life";
  }
  if (log.topic === METADATA_TOPIC || isReplica) {
    return "own";
  }
  const hasLeft = partition !== undefined && !log.isTopicIdLost;
  return hasLeft || controller.replayedRemovals.has(log.topicId) ? "removed" : "unknown";
}

export const hasStrayLogs = ({ controller, logs }: Options): boolean =>
  [...logs.logs()].some((log) => originOf(log, controller) !== "own");

/** Nothing else may use the logs meanwhile. */
export async function removeStrayLogs({ controller, logs, runtime }: Options): Promise<void> {
  const logger = runtime.logger.child({ component: "partitions" });
  for (const log of [...logs.logs()]) {
    const origin = originOf(log, controller);
    if (origin === "removed") {
      await logs.deleteLog(log);
    } else if (origin === "earlier life") {
      await logs.setAside(log, "it may belong to a deleted topic with the same id");
    } else if (origin === "unknown") {
      logger.warn(
        { topic: log.topic, topicId: log.topicId, partition: log.partition },
        "the metadata does not know this log; it is set aside",
      );
      await logs.setAside(log, "unknown to the metadata");
    }
  }
}
