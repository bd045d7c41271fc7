// The internal topics whose new leader replays the whole partition before it serves. Compaction
// never touches the active segment, so its size bounds the history that a failover waits for.

import { SCHEDULED_TOPIC } from "@millrace/protocol/internal";
import { type MetadataImage, topicConfig } from "../../image/metadata-image.js";
import { type MetadataRecord, topicConfigRecord } from "../../image/metadata-record.js";
import {
  CONSUMER_OFFSETS_TOPIC,
  MIRROR_CUTS_TOPIC,
  SCHEMAS_TOPIC,
} from "../../image/metadata-topic.js";

const MIB = 1024 * 1024;
const SEGMENT_KEY = "segment.bytes";
/**
 * A broker's default must not hold compaction back. An operator cannot change this key of an
 * internal topic, so it also shows that the topic has got its small segments once.
 */
const LAG_KEY = "min.compaction.lag.ms";

/**
 * A segment holds at least one of the topic's largest batches. `former` is the size up to 0.8.0, which an
 * upgrade replaces. The schemas of 0.8.0 keep theirs: their range of ids can lie in a superseded record.
 */
const segmentBytes: ReadonlyMap<string, { readonly now: number; readonly former?: number }> =
  new Map([
    [CONSUMER_OFFSETS_TOPIC, { now: 2 * MIB, former: 100 * MIB }],
    [SCHEDULED_TOPIC, { now: 8 * MIB, former: 32 * MIB }],
    [SCHEMAS_TOPIC, { now: 8 * MIB }],
    [MIRROR_CUTS_TOPIC, { now: 8 * MIB }],
  ]);

/** Returns the settings that bound the replay of a new internal topic; none for other topics. */
export function replayBoundsOf(topic: string): Record<string, string> {
  const bytes = segmentBytes.get(topic)?.now;
  return bytes === undefined ? {} : { [SEGMENT_KEY]: String(bytes), [LAG_KEY]: "0" };
}

/** Gives those settings to the topics of an earlier release. A size that an operator has set stays. */
export function* missingReplayBounds(image: MetadataImage): Iterable<MetadataRecord> {
  for (const [topic, { former, now }] of segmentBytes) {
    const config = topicConfig(image, topic);
    if (image.topicsByName.get(topic)?.isInternal === true && !config.has(LAG_KEY)) {
      if (former !== undefined && config.get(SEGMENT_KEY) === String(former)) {
        yield topicConfigRecord(topic, SEGMENT_KEY, String(now));
      }
      yield topicConfigRecord(topic, LAG_KEY, "0");
    }
  }
}
