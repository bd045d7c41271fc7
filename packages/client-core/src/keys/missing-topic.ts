import {
  isMillraceError,
  MillraceError,
  pasteable,
  TOPIC_NAME_LENGTH_MAX,
} from "@millrace/protocol";
import { printable } from "@millrace/runtime";

/**
 * Throws the error of a topic's look-up. For a missing topic, it names the settings without which the
 * topic would refuse calls by key, or lose its histories.
 */
export function throwForKeys(error: unknown): never {
  if (!isMillraceError(error) || error.code !== "UNKNOWN_TOPIC_OR_PARTITION") {
    throw error;
  }
  const { code, details, retriable } = error;
  const topic = printable(String(details["topic"]), TOPIC_NAME_LENGTH_MAX);
  const createCommand = pasteable`millrace topics create ${topic} --set key.index=true`;
  const message = `topic "${topic}" does not exist; create it first: ${createCommand}, or admin.createTopic("${topic}", { config: { "key.index": true } })`;
  throw new MillraceError(code, message, { details: { ...details, createCommand }, retriable });
}
