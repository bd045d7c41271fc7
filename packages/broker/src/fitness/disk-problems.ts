// Names the disks that hang, fail or are slow, but whose brokers keep their work: because the broker
// is alone, because the other disks are no better, or because the controller has not acted yet. Pure.

import type { ClusterProblem } from "@millrace/controller";
import { faultCode, faultText, SLOW_DISK_MS } from "@millrace/controller";
import type { DiskCondition, NodeId } from "@millrace/protocol";

const seconds = (durationMs: number): string => `${(durationMs / 1000).toFixed(1)} s`;

/** Whether the disk hangs, fails or is slow, whatever the other brokers' disks do. */
export const isImpaired = (
  { error, pendingMs, slowForMs }: DiskCondition,
  faultTimeoutMs: number,
): boolean => error !== undefined || pendingMs >= faultTimeoutMs || slowForMs >= SLOW_DISK_MS;

/** Returns the problem of an impaired disk. */
export function diskProblem(
  nodeId: NodeId,
  disk: DiskCondition,
  faultTimeoutMs: number,
): ClusterProblem {
  if (disk.error !== undefined) {
    const fault = { kind: "stalled-disk", peers: [], error: disk.error } as const;
    const message = `${faultText(nodeId, fault)}, so requests for its partitions fail. Check that disk, and the space on it.`;
    return { code: faultCode(fault), severity: "error", message };
  }
  const subject = `The disk of broker ${nodeId}`;
  return disk.pendingMs >= faultTimeoutMs
    ? {
        code: "stalled-disk",
        severity: "error",
        message: `${subject} has not finished an operation for ${seconds(disk.pendingMs)}, so writes to its partitions wait. Check that disk or its volume.`,
      }
    : {
        code: "slow-disk",
        severity: "warning",
        message: `${subject} needs ${seconds(disk.syncMs)} for an operation, which slows all writes to its partitions. Check that disk, and what else uses it.`,
      };
}
