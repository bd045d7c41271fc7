import type { ClusterClient } from "@millrace/client-core";
import type { AbortSignalLike } from "@millrace/runtime";
import { DeadLetterTopic } from "./dead-letter-topic.js";

/** Reads the letters of a dead-letter topic. */
export async function readDeadLetters(
  client: ClusterClient,
  topic: string,
  signal?: AbortSignalLike | undefined,
): Promise<DeadLetterTopic> {
  return await DeadLetterTopic.read(client, topic, signal);
}
