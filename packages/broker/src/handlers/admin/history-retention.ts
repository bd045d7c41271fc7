// A topic with `key.index` loses the histories of its keys to a limit of size that it has only inherited.
// The brokers say so when the topic gets the setting, and again before the first deletion.

import { KEY_INDEX_KEY, topicConfig } from "@millrace/controller";
import { pasteable } from "@millrace/protocol";
import type { LogConfig } from "@millrace/storage";
import type { Needs } from "../../broker-services.js";
import type { Partition } from "../../partitions/partition.js";

type Services = Needs<"controller" | "partitions" | "runtime">;

/** The limit is reported when a partition has filled this share of it. */
const WARNED_SHARE = 0.8;

/** A topic with its own limit of size is meant to lose records. */
const inheritsLimit = (own: ReadonlyMap<string, string>, config: LogConfig): boolean =>
  config.retentionBytes >= 0 && config.cleanupPolicy !== "compact" && !own.has("retention.bytes");

/** Returns a response's warning about the topic, if any. It also logs it, because Kafka's responses have none. */
export function warnOfRetention(
  { controller, partitions, runtime }: Services,
  topic: string,
): { readonly warning?: string } {
  const own = topicConfig(controller.image, topic);
  const config = own.get(KEY_INDEX_KEY) === "true" ? partitions.config(topic) : undefined;
  if (config === undefined || !inheritsLimit(own, config)) {
    return {};
  }
  const command = pasteable`millrace topics alter ${topic} --set retention.bytes=-1`;
  const warning = `topic ${topic} has key.index, and its inherited retention deletes the records of its keys beyond ${config.retentionBytes} bytes in a partition. Give it a limit of its own, or keep the histories: ${command}`;
  runtime.logger.warn({ topic }, warning);
  return { warning };
}

/** Returns the inherited limit that is about to delete records in these partitions of one topic. */
export function historyExpiresBy(
  { controller }: Services,
  partitions: readonly Partition[],
): "retention.bytes" | undefined {
  const [first] = partitions;
  const isLimited =
    first?.log.config.hasKeyIndex === true &&
    inheritsLimit(topicConfig(controller.image, first.topic), first.log.config);
  return isLimited && partitions.some(isNearlyFull) ? "retention.bytes" : undefined;
}

const isNearlyFull = ({ log, wholeLog }: Partition): boolean =>
  Math.max(log.sizeBytes, wholeLog.copy?.tier.sizeBytes ?? 0) >
  WARNED_SHARE * log.config.retentionBytes;
