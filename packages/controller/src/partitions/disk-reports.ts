// The brokers' reports of their disks and logs. They change all the time, so a placement asks for
// them and never stores them.

import type { NodeId } from "@millrace/protocol";
import type { PartitionId } from "./pins.js";

export interface DiskReport {
  readonly capacityBytes: number;
  readonly freeBytes: number;
  /** The size of each log, by topic id and partition. */
  readonly logs: ReadonlyMap<string, ReadonlyMap<number, number>>;
}

export type DiskReports = ReadonlyMap<NodeId, DiskReport>;

/** A report as it travels between nodes. */
export interface PlainDiskReport extends Omit<DiskReport, "logs"> {
  readonly topics: readonly {
    readonly topicId: string;
    readonly logs: readonly { readonly partition: number; readonly bytes: number }[];
  }[];
}

export const diskReportOf = ({
  capacityBytes,
  freeBytes,
  topics,
}: PlainDiskReport): DiskReport => ({
  capacityBytes,
  freeBytes,
  logs: new Map(
    topics.map(({ logs, topicId }) => [
      topicId,
      new Map(logs.map(({ bytes, partition }) => [partition, bytes])),
    ]),
  ),
});

export const usedPercent = (disk: Omit<DiskReport, "logs">): number =>
  100 - (100 * disk.freeBytes) / Math.max(1, disk.capacityBytes);

export const replicaBytes = (reports: DiskReports, nodeId: NodeId, id: PartitionId): number =>
  reports.get(nodeId)?.logs.get(id.topicId)?.get(id.partition) ?? 0;

/** Returns the largest size in any report, because the partition may have moved since. */
export function partitionBytes(reports: DiskReports, id: PartitionId): number {
  let bytes = 0;
  for (const nodeId of reports.keys()) {
    bytes = Math.max(bytes, replicaBytes(reports, nodeId, id));
  }
  return bytes;
}
