// A topic with `key.index` loses the histories of its keys to a retention that it has only inherited.
// The brokers say so when the topic gets the setting, and again before the first deletion.

import { KEY_INDEX_KEY, topicConfig } from "@millrace/controller";
import { pasteable } from "@millrace/protocol";
import type { LogConfig } from "@millrace/storage";
import type { Needs } from "../../broker-services.js";
import type { Partition } from "../../partitions/partition.js";

type Services = Needs<"controller" | "partitions" | "runtime">;
type RetentionKey = "retention.ms" | "retention.bytes";

const DAY_MS = 86_400_000;
/** A limit of size is reported when a partition has filled this share of it. */
const WARNED_SHARE = 0.8;

/** Returns the inherited limits that delete. A topic with a limit of its own is meant to lose records. */
function inheritedLimits(own: ReadonlyMap<string, string>, config: LogConfig): RetentionKey[] {
  const keys = (["retention.ms", "retention.bytes"] as const).filter(
    (key) => (key === "retention.ms" ? config.retentionMs : config.retentionBytes) >= 0,
  );
  return config.cleanupPolicy === "compact" || keys.some((key) => own.has(key)) ? [] : keys;
}

function limitText(key: RetentionKey, { retentionBytes, retentionMs }: LogConfig): string {
  if (key === "retention.bytes") {
    return `beyond ${retentionBytes} bytes in a partition`;
  }
  const days = retentionMs / DAY_MS;
  return Number.isInteger(days)
    ? `after ${days} ${days === 1 ? "day" : "days"}`
    : `after ${retentionMs} ms`;
}

/** Returns a response's warning about the topic, if any. It also logs it, because Kafka's responses have none. */
export function warnOfRetention(
  { controller, partitions, runtime }: Services,
  topic: string,
): { readonly warning?: string } {
  const own = topicConfig(controller.image, topic);
  if (own.get(KEY_INDEX_KEY) !== "true") {
    return {};
  }
  const config = partitions.config(topic);
  const keys = inheritedLimits(own, config);
  if (keys.length === 0) {
    return {};
  }
  const limits = keys.map((key) => limitText(key, config)).join(", and ");
  const command =
    keys.length === 1
      ? pasteable`millrace topics alter ${topic} --set ${keys.join()}=-1`
      : pasteable`millrace topics alter ${topic} --set retention.ms=-1 --set retention.bytes=-1`;
  const warning = `topic ${topic} has key.index, and its inherited retention deletes the records of its keys ${limits}. Give it a limit of its own, or keep the histories: ${command}`;
  runtime.logger.warn({ topic }, warning);
  return { warning };
}

/** Returns the inherited limit that is about to delete records in these partitions of one topic. */
export function historyExpiresBy(
  { controller, runtime }: Services,
  partitions: readonly Partition[],
): RetentionKey | undefined {
  const [first] = partitions;
  if (first?.log.config.hasKeyIndex !== true) {
    return undefined;
  }
  const tomorrowMs = runtime.clock.nowMs() + DAY_MS;
  return inheritedLimits(topicConfig(controller.image, first.topic), first.log.config).find((key) =>
    partitions.some((each) =>
      key === "retention.ms" ? isExpiredAt(each, tomorrowMs) : isNearlyFull(each),
    ),
  );
}

function isExpiredAt({ log, wholeLog }: Partition, timeMs: number): boolean {
  const timestamp = wholeLog.copy?.tier.oldest?.newestMs ?? log.oldestSegmentTimestamp;
  return timestamp >= 0 && timeMs - timestamp > log.config.retentionMs;
}

const isNearlyFull = ({ log, wholeLog }: Partition): boolean =>
  Math.max(log.sizeBytes, wholeLog.copy?.tier.sizeBytes ?? 0) >
  WARNED_SHARE * log.config.retentionBytes;
