// The internal topics whose new leader replays the whole partition before it serves. Compaction
// never touches the active segment, so its size bounds the history that a failover waits for.

import { SCHEDULED_TOPIC } from "@millrace/protocol";
import {
  CONSUMER_OFFSETS_TOPIC,
  MIRROR_CUTS_TOPIC,
  SCHEMAS_TOPIC,
} from "../../image/metadata-topic.js";

const MIB = 1024 * 1024;
export const SEGMENT_KEY = "segment.bytes";
/**
 * A broker's default must not hold compaction back. An operator cannot change this key of an
 * internal topic, so it also shows that the topic has got its small segments once.
 */
export const LAG_KEY = "min.compaction.lag.ms";

/** A segment holds at least one of the topic's largest batches. */
const segmentBytes: ReadonlyMap<string, number> = new Map([
  [CONSUMER_OFFSETS_TOPIC, 2 * MIB],
  [SCHEDULED_TOPIC, 8 * MIB],
  [SCHEMAS_TOPIC, 8 * MIB],
  [MIRROR_CUTS_TOPIC, 8 * MIB],
]);

export const REPLAYED_TOPICS: readonly string[] = [...segmentBytes.keys()];

/** Returns the settings that bound the replay of a new internal topic; none for other topics. */
export function replayBoundsOf(topic: string): Record<string, string> {
  const bytes = segmentBytes.get(topic);
  return bytes === undefined ? {} : { [SEGMENT_KEY]: String(bytes), [LAG_KEY]: "0" };
}
