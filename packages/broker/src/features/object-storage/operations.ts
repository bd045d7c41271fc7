// The operations of backups and restores. `BackupService` does the work.

import { restorePartsOf, restoresOf, roundsOf } from "@millrace/controller";
import { MillraceError } from "@millrace/protocol";
import { remoteStorageUrl } from "../../config/remote-storage-url.js";
import type { NativeOperation } from "../../handlers/base/handler.js";
import { topicText } from "../../requests/audit-texts.js";
import { clusterResource, onCluster, topicResource } from "../../requests/authorization.js";
import { HiddenNames } from "../../security/hidden-names.js";
import type { BackupService } from "./backup-service.js";
import type { StorageBroker } from "./services.js";

type Services = Pick<StorageBroker, "config" | "controller" | "freshMetadata" | "nodeId"> & {
  /** Resolves when its code is loaded; undefined without `remote.storage.url`. */
  readonly backups: Promise<BackupService> | undefined;
};

/** @throws MillraceError `INVALID_CONFIG` */
function demandBackups({ backups, nodeId }: Services): Promise<BackupService> {
  if (backups === undefined) {
    const message = `broker ${nodeId} cannot make backups: start it with --set remote.storage.url=URL`;
    throw new MillraceError("INVALID_CONFIG", message);
  }
  return backups;
}

export const describeBackups: NativeOperation<"describeBackups", Services> = {
  authorize: onCluster("describe"),
  audit: "none",
  quota: "time",
  async handle({ config, controller, freshMetadata }, _request, { access }) {
    await freshMetadata.whenCurrent();
    const { completeMs, problem: cause, served } = roundsOf(controller.image);
    const problem = cause && new HiddenNames(controller.image, access).text(cause);
    return { body: { url: remoteStorageUrl(config) ?? null, completeMs, problem, served } };
  },
};

export const listBackups: NativeOperation<"listBackups", Services> = {
  authorize: onCluster("describe"),
  audit: "none",
  quota: "time",
  async handle(broker, { atMs }, { access }) {
    const { backup, timesMs } = await (await demandBackups(broker)).list(atMs);
    const topics = backup?.topics.filter(({ name }) => access.may("describe", "topic", name)) ?? [];
    return { body: { timesMs, backup: backup && { ...backup, topics } } };
  },
};

export const startBackup: NativeOperation<"startBackup", Services> = {
  authorize: onCluster("alter"),
  audit: ({ isFull }) => [isFull ? "full backup requested" : "backup requested"],
  quota: "time",
  async handle(broker, { isFull }) {
    void demandBackups(broker);
    return { body: { request: await broker.controller.submit("requestBackup", { isFull }) } };
  },
};

const restoreText = (name: string, source: string): string =>
  `${topicText(name)} from a backup of ${topicText(source)}`;

/**
 * A backup also has records that were deleted on purpose, so only an administrator may restore. The
 * right to read the original keeps another name from widening the caller's access.
 */
export const restoreTopic: NativeOperation<"restoreTopic", Services> = {
  authorize: {
    cluster: "alter",
    topic: "create",
    whole: ({ name }) => [clusterResource, topicResource(name)],
  },
  audit: ({ name, topic }) => [restoreText(name, topic)],
  auditResponse: ({ body: { others = [] } }, { name, topic }) => [
    restoreText(name, topic),
    ...others.map((it) => restoreText(it.name, it.name)),
  ],
  quota: "time",
  async handle(broker, request, call) {
    const { restores } = await demandBackups(broker);
    const forbidden = call.access.problemOf("read", "topic", request.topic);
    if (forbidden !== undefined) {
      throw forbidden;
    }
    return { body: await restores.begin(request, call) };
  },
};

export const describeRestore: NativeOperation<"describeRestore", Services> = {
  authorize: onCluster("describe"),
  audit: "none",
  quota: "time",
  async handle({ controller, freshMetadata }, { topicId }, { access }) {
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
    const cause = problem ?? parts.find((part) => part.problem !== null)?.problem ?? null;
    return {
      body: {
        state,
        totalBytes,
        doneBytes: state === "done" ? totalBytes : doneBytes,
        problem: cause && new HiddenNames(image, access).text(cause),
      },
    };
  },
};

export const uploadPartitions: NativeOperation<"uploadPartitions", Services> = {
  authorize: { callers: "nodes" },
  audit: "none",
  quota: "exempt",
  handle: async (broker, job) => ({
    body: await (await demandBackups(broker)).uploader.upload(job),
  }),
};
