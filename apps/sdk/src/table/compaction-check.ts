// Tells whether retention deletes the unchanged keys of a table's topic, by mistake or by design.

import { Admin } from "@millrace/client-admin";
import type { ClusterClient } from "@millrace/client-core";
import { pasteable } from "@millrace/protocol";
import type { AbortSignalLike } from "@millrace/runtime";

/** Never rejects: a table works without the right to read its topic's configuration. */
export async function warnUnlessCompacted(
  client: ClusterClient,
  topic: string,
  signal: AbortSignalLike,
): Promise<void> {
  const described = new Admin({ client }).describeTopic(topic, { signal });
  const config = (await described.catch(() => undefined))?.config ?? [];
  const differs = (name: string, safe: string): boolean =>
    config.some(({ key, value }) => key === name && value !== safe);
  const hasRetention = differs("retention.ms", "-1") || differs("retention.bytes", "-1");
  const isCompacted = config.some(
    ({ key, value }) => key === "cleanup.policy" && value.includes("compact"),
  );
  if (hasRetention && !isCompacted) {
    client.runtime.logger.warn(
      { table: topic },
      `retention will delete the table's unchanged keys; run ${pasteable`millrace topics alter ${topic} --set cleanup.policy=compact`}`,
    );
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
