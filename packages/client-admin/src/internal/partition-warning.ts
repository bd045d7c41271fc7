// Asks what a topic's next partition would end, for a question to a person.

import type { ClusterClient } from "@millrace/client-core";
import type { AbortSignalLike } from "@millrace/runtime";

const TIMEOUT_MS = 10_000;

/** Resolves to a sentence, or to undefined. The change itself reports why it is refused. */
export async function partitionWarning(
  client: ClusterClient,
  topic: { readonly name: string; readonly totalCount: number },
  signal?: AbortSignalLike,
): Promise<string | undefined> {
  const request = { topics: [topic], validateOnly: true, timeoutMs: TIMEOUT_MS };
  const answer = await client
    .request("controller", "createPartitions", request, { signal, timeoutMs: TIMEOUT_MS })
    .catch(() => undefined);
  const message = answer?.body.warnings?.[0]?.message;
  return message && `${message.charAt(0).toUpperCase()}${message.slice(1)}.`;
}
