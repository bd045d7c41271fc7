// Applies a definition's `retentionMs` or `keepMs` to a topic that may have existed before it.

import { isMillraceError, MillraceError, pasteable } from "@millrace/protocol";
import type { QueueParts } from "./queue-parts.js";

const RAISE_TIMEOUT_MS = 30_000;

/**
 * Raises a retention that no operator has set. Any other difference gets a warning.
 * @param settings the topic's; none if the client may not read them
 * @throws MillraceError `TOPIC_AUTHORIZATION_FAILED` if the client may not raise it
 */
export async function applyRetention(
  parts: QueueParts,
  topic: string,
  settings: ReadonlyMap<string, string>,
  { ms, option }: { readonly option: string; readonly ms: number },
): Promise<void> {
  const actual = Number(settings.get("retention.ms"));
  const command = pasteable`millrace topics alter ${topic} --set ${`retention.ms=${ms}`}`;
  const raise = async (validateOnly: boolean): Promise<string> => {
    const request = { topic, retentionMs: ms, validateOnly };
    const options = { timeoutMs: RAISE_TIMEOUT_MS };
    const { body } = await parts.cluster.request("controller", "raiseRetention", request, options);
    return body.outcome;
  };
  if (actual === ms) {
    return;
  }
  if (actual < 0 || (ms >= 0 && actual > ms)) {
    parts.warnOnce(
      `${option} never lowers a retention, and ${topic} has retention.ms=${actual}; to lower it, run: ${command}`,
    );
    return;
  }
  let outcome = await raise(true);
  if (outcome === "raised") {
    outcome = await raise(false).catch((cause: unknown) => {
      if (!isMillraceError(cause) || cause.code !== "TOPIC_AUTHORIZATION_FAILED") {
        throw cause;
      }
      const message = `${option} is longer than the retention of ${topic}, which this client may not raise; grant it alterConfigs on the topic, call ready() as a user who has that right, or run: ${command}`;
      throw new MillraceError(cause.code, message, { cause, details: cause.details });
    });
  }
  if (outcome === "kept") {
    parts.warnOnce(
      `${topic} has a shorter retention.ms of its own, which ${option} does not change; to raise it, run: ${command}`,
    );
  }
}
