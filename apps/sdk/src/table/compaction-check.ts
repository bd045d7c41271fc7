// Tells whether retention deletes the unchanged keys of a table's topic, by mistake or by design.

import type { ClusterClient } from "@millrace/client-core";
import { MillraceError, pasteable } from "@millrace/protocol";
import type { AbortSignalLike } from "@millrace/runtime";

/**
 * A caller who may not read the topic's settings passes, because it may only read the rows.
 * @throws MillraceError `INVALID_CONFIG` if a retention that the topic has only inherited deletes rows
 */
export async function demandLastingRows(client: ClusterClient, topic: string): Promise<void> {
  const { body } = await client.request("any", "describeTopics", { topics: [topic] });
  const config = new Map(body.topics[0]?.config.map((entry) => [entry.key, entry]));
  const policy = config.get("cleanup.policy")?.value ?? "";
  const limit = ["retention.ms", "retention.bytes"]
    .map((key) => config.get(key))
    .find((entry) => entry !== undefined && entry.source !== "topic" && Number(entry.value) >= 0);
  if (limit !== undefined && policy.includes("delete") && !policy.includes("compact")) {
    const command = pasteable`millrace topics alter ${topic} --set cleanup.policy=compact`;
    const message = `topic ${topic} cannot hold a table, because its inherited ${limit.key} deletes unchanged keys. If only each key's latest record counts, run ${command}. Otherwise give the topic its own ${limit.key}, where -1 keeps all records`;
    throw new MillraceError("INVALID_CONFIG", message, { details: { topic } });
  }
}

/** Resolves to whether the topic has `compact,delete`. For a caller who may not see that, any compacted topic counts. */
export async function expiresRows(
  client: ClusterClient,
  topic: string,
  signal: AbortSignalLike | undefined,
): Promise<boolean> {
  const resources = [{ type: "topic", name: topic, keys: ["cleanup.policy"] }] as const;
  const { body } = await client.retry(
    () => client.request("any", "describeConfigs", { resources }, { signal }),
    { signal, timeoutMs: client.requestTimeoutMs, isIdleTimeout: true },
  );
  const policy = body.resources[0]?.entries.find(({ key }) => key === "cleanup.policy")?.value;
  return typeof policy === "string"
    ? policy.includes("compact") && policy.includes("delete")
    : (await client.metadata.topic(topic, { signal })).deleteRetentionMs !== undefined;
}
