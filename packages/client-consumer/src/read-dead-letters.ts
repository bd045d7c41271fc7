import type { ClusterClient } from "@millrace/client-core";
import type { AbortSignalLike } from "@millrace/runtime";
import type { DeadLetterTopic } from "./dead-letter-topic.js";

/**
 * As `DeadLetterTopic.read`. The code is loaded at the first call, because most pages do not need
 * it.
 */
export async function readDeadLetters(
  client: ClusterClient,
  topic: string,
  signal?: AbortSignalLike | undefined,
): Promise<DeadLetterTopic> {
  const module = await import("./dead-letter-topic.js");
  return module.DeadLetterTopic.read(client, topic, signal);
}
