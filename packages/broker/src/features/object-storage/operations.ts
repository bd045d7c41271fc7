// Backups. The work is in ../remote, which a broker loads if it has `remote.storage.url`.

import { restorePartsOf, restoresOf, roundsOf } from "@millrace/controller/internal";
import { MillraceError, type RequestOf, type ResponseOf } from "@millrace/protocol";
import type { BrokerServices } from "../../broker-services.js";
import { remoteStorageUrl } from "../../config/remote-storage-url.js";
import type { ShardHosts } from "../../coordinators/shard-hosts.js";
import type { NativeOperation } from "../../handlers/base/handler.js";
import { topicText } from "../../requests/audit-texts.js";
import { clusterResource, onCluster, topicResource } from "../../requests/authorization.js";

type Upload = (job: RequestOf<"uploadPartitions">) => Promise<ResponseOf<"uploadPartitions">>;

/** The backups' feature adds each broker's uploader, under the broker's shard hosts. */
export const uploaders = new WeakMap<ShardHosts, Upload>();

function uploaderOf({ nodeId, shards }: BrokerServices): Upload {
  const upload = uploaders.get(shards);
  if (upload === undefined) {
    const message = `broker ${nodeId} cannot make backups: start it with --set remote.storage.url=URL`;
    throw new MillraceError("INVALID_CONFIG", message);
  }
  return upload;
}

export const describeBackups: NativeOperation<"describeBackups"> = {
  authorize: onCluster("describe"),
  audit: "none",
  quota: "time",
  async handle({ config, controller, freshMetadata }) {
    await freshMetadata.whenCurrent();
    const { completeMs, problem, served } = roundsOf(controller.image);
    return { body: { url: remoteStorageUrl(config) ?? null, completeMs, problem, served } };
  },
};

export const startBackup: NativeOperation<"startBackup"> = {
  authorize: onCluster("alter"),
  audit: ({ isFull }) => [isFull ? "backup full" : "backup"],
  quota: "time",
  async handle(broker, { isFull }) {
    uploaderOf(broker);
    return { body: { request: await broker.controller.submit("requestBackup", { isFull }) } };
  },
};

/**
 * A backup also has records that were deleted on purpose, so only an administrator may restore. The
 * right to read the original keeps another name from widening the caller's access.
 */
export const restoreTopic: NativeOperation<"restoreTopic"> = {
  authorize: {
    cluster: "alter",
    topic: "create",
    whole: ({ name }) => [clusterResource, topicResource(name)],
  },
  audit: ({ name, topic }) => [`${topicText(name)} from a backup of ${topicText(topic)}`],
  quota: "time",
  async handle(broker, request, { access, caller }) {
    uploaderOf(broker);
    const forbidden = access.problemOf("read", "topic", request.topic);
    if (forbidden !== undefined) {
      throw forbidden;
    }
    return { body: await broker.endpoints.get("restoreTopic")(request, caller) };
  },
};

export const describeRestore: NativeOperation<"describeRestore"> = {
  authorize: onCluster("describe"),
  audit: "none",
  quota: "time",
  async handle({ controller, freshMetadata }, { topicId }) {
    await freshMetadata.whenCurrent();
    const { image } = controller;
    const restore = restoresOf(image).get(topicId);
    const exists = image.topicsById.has(topicId);
    if (!exists && restore?.state !== "failed") {
      throw new MillraceError(
        "RESOURCE_NOT_FOUND",
        "the restore was cancelled: its topic was deleted",
      );
    }
    // The metadata forgets old outcomes, and a topic that exists without one is complete.
    const { problem = null, state = "done", totalBytes = 0 } = restore ?? {};
    const parts = restorePartsOf(image, topicId);
    const doneBytes = parts.reduce((sum, part) => sum + part.doneBytes, 0);
    return {
      body: {
        state,
        totalBytes,
        doneBytes: state === "done" ? totalBytes : doneBytes,
        problem: problem ?? parts.find((part) => part.problem !== null)?.problem ?? null,
      },
    };
  },
};

export const uploadPartitions: NativeOperation<"uploadPartitions"> = {
  authorize: { callers: "nodes" },
  audit: "none",
  quota: "exempt",
  handle: async (broker, job) => ({ body: await uploaderOf(broker)(job) }),
};
