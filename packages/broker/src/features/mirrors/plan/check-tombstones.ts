// Compaction removes tombstones and transaction markers after `delete.retention.ms`. A mirror that
// was behind its source for longer may have missed some, and the logs do not show it.

import { isCompacted } from "@millrace/storage";
import { startOver } from "../problems.js";
import type { SourceView } from "../sources/source.js";
import type { OwnTopic } from "../topics.js";
import type { Pass } from "../workers/pass.js";

/** The time is stored at most this often. */
const INTERVAL_MS_MIN = 900_000;

/** Needs the pass's progress. Returns whether all topics were checked. */
export const checkTombstones = (pass: Pass, view: SourceView): Promise<boolean> =>
  pass.forEachTopic("copying", async (own) => {
    if (view.topics.get(own.topic.name)?.topicId === own.entry.sourceTopicId) {
      await checkTopic(pass, own);
    }
  });

async function checkTopic(pass: Pass, own: OwnTopic): Promise<void> {
  const { partitions, runtime } = pass.broker;
  const { entry, topic } = own;
  const config = partitions.config(topic.name);
  if (!isCompacted(config)) {
    // The time counts from the moment at which the topic becomes compacted.
    if (entry.contactMs !== 0) {
      await pass.storeTopic(own, { contactMs: 0 });
    }
    return;
  }
  const intervalMs = Math.max(INTERVAL_MS_MIN, config.deleteRetentionMs / 8);
  const nowMs = Math.floor(runtime.clock.nowMs());
  const completeAtMs = nowMs - longestLagMs(pass, own);
  if (entry.contactMs === 0) {
    await pass.storeTopic(own, { contactMs: nowMs });
  } else if (nowMs - entry.contactMs > Math.max(config.deleteRetentionMs, 2 * intervalMs)) {
    const divergence = `the mirror was behind its source for longer than delete.retention.ms, so it may have missed deleted keys; ${startOver(topic.name)}`;
    await pass.storeTopic(own, { divergence, contactMs: nowMs });
  } else if (completeAtMs - entry.contactMs > intervalMs) {
    await pass.storeTopic(own, { contactMs: completeAtMs });
  }
}

const longestLagMs = (pass: Pass, { topic }: OwnTopic): number =>
  topic.partitions.reduce((longest, { partition }) => {
    const lagMs = pass.progressOf(topic.topicId, partition)?.lagMs ?? Number.POSITIVE_INFINITY;
    return Math.max(longest, lagMs);
  }, 0);
