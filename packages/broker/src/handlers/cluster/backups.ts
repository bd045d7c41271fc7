// Backups. The work is in ../remote, which a broker loads if it has `remote.storage.url`.

import { roundsOf } from "@millrace/controller/internal";
import { MillraceError, type RequestOf, type ResponseOf } from "@millrace/protocol";
import type { BrokerServices } from "../../broker-services.js";
import type { ShardHosts } from "../../coordinators/shard-hosts.js";
import { remoteStorageUrl } from "../../remote-storage-url.js";
import { onCluster } from "../../requests/authorization.js";
import type { NativeOperation } from "../base/handler.js";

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

export const uploadPartitions: NativeOperation<"uploadPartitions"> = {
  authorize: { callers: "nodes" },
  audit: "none",
  quota: "exempt",
  handle: async (broker, job) => ({ body: await uploaderOf(broker)(job) }),
};
