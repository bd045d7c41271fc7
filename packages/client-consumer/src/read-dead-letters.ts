import type { ClusterClient } from "@millrace/client-core";
import type { AbortSignalLike } from "@millrace/runtime";
import { DeadLetterTopic } from "./dead-letter-topic.js";

/** As `DeadLetterTopic.read`. */
export async function readDeadLetters(
  client: ClusterClient,
  topic: string,
  signal?: AbortSignalLike | undefined,
): Promise<DeadLetterTopic> {
  return await DeadLetterTopic.read(client, topic, signal);
}
