// Brokers report lost records, and an operator clears the reports.

import type { NodeId } from "@millrace/protocol";
import type { MetadataImage } from "../../image/metadata-image.js";
import type { MetadataRecord } from "../../image/metadata-record.js";
import { LOSSES_MAX, type Loss, losses, lossKey } from "../../partitions/losses.js";
import type { CommandOutcome } from "../command.js";

const RANKS: Readonly<Record<Loss["kind"], number>> = {
  lost: 0,
  damaged: 1,
  unclean: 2,
  unconfirmed: 3,
};

export interface ReportLossesRequest {
  readonly added: readonly Loss[];
  /** The keys of the losses whose copies have been erased. */
  readonly erased: readonly string[];
  /** The keys of the losses whose copies have no record left to send. */
  readonly settled?: readonly string[];
}

export function reportLosses(
  image: MetadataImage,
  { added, erased, settled = [] }: ReportLossesRequest,
): CommandOutcome<null> {
  const marks = settled.flatMap((key) => {
    const loss = losses.get(image, key);
    return loss === undefined ? [] : losses.record(key, { ...loss, isSettled: true });
  });
  return { ok: true, records: [...marks, ...lossRecords(image, added, erased)], response: null };
}

/** Reports each election at once, because the broker that has the missing records may never return. */
export function uncleanElectionRecords(
  image: MetadataImage,
  elections: readonly {
    readonly topic: string;
    readonly partition: number;
    readonly leader: NodeId;
  }[],
  nowMs: number,
): readonly MetadataRecord[] {
  const unknown = {
    firstOffset: -1,
    lastOffset: -1,
    file: null,
    copiedEndOffset: -1,
    erasesAtMs: -1,
  };
  const added = elections.map(({ leader: nodeId, partition, topic }): Loss => {
    const { partitions = [], topicId = "" } = image.topicsByName.get(topic) ?? {};
    const leaderEpoch = (partitions[partition]?.leaderEpoch ?? -1) + 1;
    return {
      kind: "unclean",
      nodeId,
      topicId,
      partition,
      leaderEpoch,
      atMs: Math.round(nowMs),
      ...unknown,
    };
  });
  return lossRecords(image, added);
}

/** Returns the changes of the table. If it is full, the less certain losses give way. */
export function lossRecords(
  image: MetadataImage,
  added: readonly Loss[],
  erased: readonly string[] = [],
): readonly MetadataRecord[] {
  if (added.length + erased.length === 0) {
    return [];
  }
  const before = losses.all(image);
  const erasedKeys = new Set(erased);
  const staying = [...before].flatMap(([key, loss]): Loss[] => {
    if (!erasedKeys.has(key)) {
      return [loss];
    }
    const withoutCopy = { ...loss, file: null, copiedEndOffset: loss.firstOffset };
    return loss.kind === "unconfirmed" ? [] : [withoutCopy];
  });
  const kept = [...staying, ...added.filter((loss) => !before.has(lossKey(loss)))]
    .filter(({ topicId }) => image.topicsById.has(topicId))
    .sort((one, other) => RANKS[one.kind] - RANKS[other.kind])
    .slice(0, LOSSES_MAX);
  const after = new Map(kept.map((loss) => [lossKey(loss), loss]));
  return [
    ...[...before.keys()].filter((key) => !after.has(key)).map((key) => losses.record(key, null)),
    ...[...after].flatMap(([key, loss]) =>
      before.get(key) === loss ? [] : losses.record(key, loss),
    ),
  ];
}

/** @param keys those that the operator has seen, so that a loss that is reported meanwhile stays */
export function clearLosses(
  image: MetadataImage,
  { keys }: { readonly keys: readonly string[] },
): CommandOutcome<null> {
  const records = keys
    .filter((key) => losses.has(image, key))
    .map((key) => losses.record(key, null));
  return { ok: true, records, response: null };
}
