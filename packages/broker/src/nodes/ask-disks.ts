// Asks brokers for the space on their disks and the sizes of their logs.

import type { MetadataImage } from "@millrace/controller";
import { brokersInService, type PlainDiskReport } from "@millrace/controller";
import type { NodeId } from "@millrace/protocol";
import type { NodeRequests } from "./node-requests.js";

const REPORT_TIMEOUT_MS = 2_000;

export async function askDisk(nodes: NodeRequests, nodeId: NodeId): Promise<PlainDiskReport> {
  const options = { channel: "control", timeoutMs: REPORT_TIMEOUT_MS } as const;
  return (await nodes.request(nodeId, "describeDisk", {}, options)).body;
}

/** A broker that does not respond is left out. Its own watch pauses moves before its disk fills. */
export async function askDisks(
  nodes: NodeRequests,
  image: MetadataImage,
): Promise<(PlainDiskReport & { readonly nodeId: NodeId })[]> {
  const asked = await Promise.allSettled(
    brokersInService(image).map(async (nodeId) => ({ nodeId, ...(await askDisk(nodes, nodeId)) })),
  );
  return asked.flatMap((result) => (result.status === "fulfilled" ? [result.value] : []));
}
