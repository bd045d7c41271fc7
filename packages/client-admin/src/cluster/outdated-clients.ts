// Brokers of the previous release still serve clients and mirrors that an upgraded broker refuses.

import {
  isMillraceError,
  isOutdatedPeer,
  type NodeId,
  OLDEST_PEER_RELEASE,
  type ResponseOf,
} from "@millrace/protocol";
import type { AdminContext, Attempt } from "../calls/call.js";

/** A broker that stays silent this long serves no client. */
const ASK_TIMEOUT_MS = 3_000;

/** Returns a message for each outdated client of these brokers. Each tells its newest 1,000 connections. */
export async function outdatedClients(
  context: AdminContext,
  nodeIds: readonly NodeId[],
  attempt: Attempt,
): Promise<string[]> {
  const lists = await Promise.all(nodeIds.map((nodeId) => clientsOf(context, nodeId, attempt)));
  const messages = lists.flat().flatMap(({ address, clientId, software: both }) => {
    const [software = "", softwareVersion = ""] = both.split(" ");
    const host = address.replace(/:\d+$/, "");
    return isOutdatedPeer({ software, softwareVersion })
      ? `The client ${clientId ?? "without an id"} at ${host} runs Millrace ${softwareVersion}, which an upgraded broker refuses: upgrade that program or mirror to ${OLDEST_PEER_RELEASE} first.`
      : [];
  });
  return [...new Set(messages)];
}

async function clientsOf(
  { client }: AdminContext,
  nodeId: NodeId,
  { signal, timeoutMs }: Attempt,
): Promise<ResponseOf<"describeStats">["clients"]> {
  const request = { points: 0, intervalSeconds: 1, clients: true, groups: false, topics: false };
  const options = { signal, timeoutMs: Math.min(timeoutMs, ASK_TIMEOUT_MS) };
  try {
    return (await client.request({ nodeId }, "describeStats", request, options)).body.clients;
  } catch (error) {
    if (isMillraceError(error) && error.retriable) {
      return [];
    }
    throw error;
  }
}
