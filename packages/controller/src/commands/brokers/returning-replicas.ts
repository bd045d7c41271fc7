// The changes of all partitions when a broker registers, and the reports of those that go on with a
// log that may be incomplete. return-states.ts decides about each replica.

import type { NodeId } from "@millrace/protocol";
import type { MetadataImage, PartitionImage } from "../../image/metadata-image.js";
import type { MetadataRecord } from "../../image/metadata-record.js";
import {
  heardFromFormerDisk,
  outdatedStrandings,
  strandedRecord,
} from "../../partitions/former-disks.js";
import type { Loss } from "../../partitions/losses.js";
import { partitionChanges, replicationRules } from "../../partitions/partition-state.js";
import { completeReplicas } from "../../partitions/replica-sets.js";
import type { CommandWarning } from "../command.js";
import { lossRecords } from "../replicas/report-losses.js";
import { type LogCondition, type Return, type ReturnedLog, returnedLogs } from "./disk-state.js";
import { transitionOf } from "./return-states.js";

/** The number of partitions that a warning names. */
const NAMED_PARTITIONS_MAX = 20;

/** Why the last complete replica may lack records. */
const RISKS: Partial<Record<LogCondition, (nodeId: NodeId) => string>> = {
  doubtful: (nodeId) => `because broker ${nodeId} has found damage at the end of its log`,
  outdated: (nodeId) => `because the disk of broker ${nodeId} is out of date`,
  unsynced: () => "with flush=os, if all their machines crashed or lost power",
};

interface ReturnChanges {
  readonly records: readonly MetadataRecord[];
  readonly warnings: readonly CommandWarning[];
  /** The partitions that it leads again, and that need no report of an unclean election. */
  readonly regained: ReadonlySet<PartitionImage>;
}

/** Returns the changes of the partitions that have a replica on the broker. */
export function returnChanges(image: MetadataImage, given: Return, nowMs: number): ReturnChanges {
  const { broker } = given;
  const { directoryId, nodeId } = broker;
  const known = image.brokers.get(nodeId);
  const formerDisk = known?.directoryId === directoryId ? undefined : known;
  const rules = replicationRules(image, broker);
  const logOf = returnedLogs(image, given);
  const records = outdatedStrandings(image, nodeId);
  const atRisk = new Map<LogCondition, string[]>();
  const losses: Loss[] = [];
  const regained = new Set<PartitionImage>();
  for (const [topic, partition] of replicasOn(image, nodeId)) {
    const log = logOf(partition);
    const { after, state, wasLast } = transitionOf({ image, broker, rules, partition, log });
    const reported = wasLast ? possibleLoss(partition, log, { nodeId, nowMs }) : [];
    losses.push(...reported);
    if (state === "regained" && after.leader === nodeId) {
      // Without a heartbeat to compare it with, the directory may be a copy of any age.
      const isChecked = heardFromFormerDisk(image, broker, partition) !== undefined;
      if (reported.length > 0 || isChecked) {
        regained.add(partition);
      }
    }
    const isStranded = after.leader === -1 && completeReplicas(partition).includes(nodeId);
    if (formerDisk !== undefined && isStranded) {
      records.push(strandedRecord(formerDisk, after));
    }
    records.push(...partitionChanges(partition, after));
    if (wasLast && partition.replicas.length > 1) {
      const names = atRisk.get(log.condition) ?? [];
      names.push(`${topic}-${partition.partition}`);
      atRisk.set(log.condition, names);
    }
  }
  return {
    records: [...records, ...lossRecords(image, losses)],
    warnings: [...atRisk].flatMap(([condition, names]) => riskWarning(nodeId, condition, names)),
    regained,
  };
}

/** Yields each partition that has a replica on the node, with the name of its topic. */
function* replicasOn(image: MetadataImage, nodeId: NodeId): Iterable<[string, PartitionImage]> {
  for (const { name, partitions } of image.topicsById.values()) {
    for (const partition of partitions) {
      if (partition.replicas.includes(nodeId)) {
        yield [name, partition];
      }
    }
  }
}

/** Names the replicated partitions that go on with a log that may be incomplete. */
function riskWarning(nodeId: NodeId, condition: LogCondition, names: string[]): CommandWarning[] {
  const cause = RISKS[condition]?.(nodeId);
  const partitions = names.slice(0, NAMED_PARTITIONS_MAX);
  const fields = { nodeId, partitionCount: names.length, partitions };
  const message = `the last in-sync replica has returned. The longest known log leads, and may lack acknowledged records ${cause}`;
  return cause === undefined ? [] : [{ fields, message }];
}

/** Only evidence counts. With `flush=os` a kill looks like a power cut, and loses nothing. */
function possibleLoss(
  { partition, topicId }: PartitionImage,
  { condition, end }: ReturnedLog,
  { nodeId, nowMs }: { readonly nodeId: NodeId; readonly nowMs: number },
): Loss[] {
  if (condition !== "doubtful" && condition !== "outdated") {
    return [];
  }
  const firstOffset = end?.endOffset ?? 0;
  const range = { firstOffset, lastOffset: -1 };
  const noCopy = { file: null, copiedEndOffset: firstOffset, erasesAtMs: -1 };
  return [
    { kind: "damaged", nodeId, topicId, partition, atMs: Math.round(nowMs), ...range, ...noCopy },
  ];
}
