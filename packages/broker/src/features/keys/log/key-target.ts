// Finds the log of a key on this broker, and says why its topic cannot be used by key.

import { isTopicReplaced, keyCheckProblems, keyChecks, readOnlyReason } from "@millrace/controller";
import {
  isMillraceError,
  MillraceError,
  partitionForKey,
  pasteable,
  type TopicId,
} from "@millrace/protocol";
import type { Needs } from "../../../broker-services.js";
import { shortId } from "../../../history/stamp.js";
import { historyOf } from "../../../history/topic-history.js";
import type { Partition } from "../../../partitions/partition.js";
import type { TransactionWaits } from "./key-waits.js";
import { LeaderLog } from "./leader-log.js";

export type TargetServices = Needs<
  "clusterId" | "controller" | "freshMetadata" | "leaderCheck" | "partitions" | "runtime"
> & { readonly transactionWaits: TransactionWaits };

/** The counts behind the metrics. */
export class KeyFigures {
  reads = 0;
  scannedBytes = 0;
  readonly appends = { stored: 0, repeated: 0, conflict: 0 };
}

export interface KeyTarget {
  readonly log: LeaderLog;
  /** The topic's part of its versions. */
  readonly origin: string;
  readonly waits: TransactionWaits;
  /** Says where to write, if a switch-over has moved the topic to another cluster. */
  readonly replacement: string | undefined;
}

/**
 * Returns a promise only if the topic seems to lack the index, which may just have been turned on.
 * @throws MillraceError (also as a rejection) with a code which proves that nothing was stored
 */
export function targetOf(
  broker: TargetServices,
  topicId: TopicId,
  key: Uint8Array,
): KeyTarget | Promise<KeyTarget> {
  try {
    return presentTarget(broker, topicId, key);
  } catch (error) {
    if (isMillraceError(error) && error.code === "POLICY_VIOLATION") {
      return Promise.resolve(broker.freshMetadata.whenCurrent()).then(() =>
        presentTarget(broker, topicId, key),
      );
    }
    throw error;
  }
}

function presentTarget(broker: TargetServices, topicId: TopicId, key: Uint8Array): KeyTarget {
  const { image } = broker.controller;
  const partitionCount = image.topicsById.get(topicId)?.partitions.length ?? 1;
  const lookup = broker.partitions.find(topicId, partitionForKey(key, partitionCount));
  if (!lookup.ok) {
    throw new MillraceError(
      lookup.error === "NOT_LEADER_OR_FOLLOWER" ? "LEADER_NOT_AVAILABLE" : lookup.error,
    );
  }
  const { partition } = lookup;
  if (partition.log.config.hasKeyIndex !== true) {
    const command = pasteable`millrace topics alter ${partition.topic} --set key.index=true`;
    const remedy =
      keyCheckProblems.get(image, topicId) ??
      `turn it on, with a retention that keeps the histories or with one of your choice: ${command}`;
    const message = `topic ${partition.topic} has no key.index, which reads and appends by key need: ${remedy}`;
    throw new MillraceError("POLICY_VIOLATION", message);
  }
  if (keyChecks.has(image, topicId)) {
    const message = `topic ${partition.topic} has just got key.index, and its records are being checked`;
    throw new MillraceError("KEY_PENDING", message);
  }
  return {
    log: new LeaderLog(partition, broker.runtime),
    origin: originOf(broker, partition),
    waits: broker.transactionWaits,
    replacement: isTopicReplaced(image, topicId) ? readOnlyReason(image, topicId) : undefined,
  };
}

/** A copy or a restored topic has the origin of the first topic in its history. */
function originOf({ clusterId, controller }: TargetServices, partition: Partition): string {
  const [topicId = partition.topicId] = historyOf(
    { clusterId, image: controller.image },
    partition.topicId,
  ).topicIds;
  let known = partition.reads.keyOrigin;
  if (known?.topicId !== topicId) {
    known = { topicId, origin: shortId(topicId) };
    partition.reads.keyOrigin = known;
  }
  return known.origin;
}

/**
 * Makes sure that the log has every record which was committed before the call.
 * @throws MillraceError `LEADER_NOT_AVAILABLE`
 */
export async function confirmLeader(
  { leaderCheck }: TargetServices,
  log: LeaderLog,
): Promise<void> {
  const { partition } = log;
  const standingOf = await leaderCheck.confirm([partition]);
  log.assertCurrent();
  if (standingOf(partition) !== "confirmed") {
    const message = "the broker cannot confirm that it still leads the key's partition";
    throw new MillraceError("LEADER_NOT_AVAILABLE", message);
  }
}
