// Brings the metadata of any earlier release up to date, at each registration. A restore brings old
// metadata back, so the data decides each step, and a repeated step writes nothing.

import { SCHEDULED_TOPIC } from "@millrace/protocol";
import { type MetadataImage, topicConfig } from "../image/metadata-image.js";
import { type MetadataRecord, topicConfigRecord } from "../image/metadata-record.js";
import { CONSUMER_OFFSETS_TOPIC } from "../image/metadata-topic.js";
import { BASE_VERSION, versionRecords } from "../image/metadata-version.js";
import { roleMigrations } from "./features/queue-roles.js";
import { LAG_KEY, REPLAYED_TOPICS, replayBoundsOf, SEGMENT_KEY } from "./topics/replayed-topics.js";

/**
 * The sizes of segments up to 0.8.0. The topic of schemas keeps its size, because its range of ids
 * can lie in a superseded record.
 */
const formerSegmentBytes: ReadonlyMap<string, string> = new Map([
  [CONSUMER_OFFSETS_TOPIC, String(100 * 1024 * 1024)],
  [SCHEDULED_TOPIC, String(32 * 1024 * 1024)],
]);

/** A registered broker of an older release does not hold the version back: it is refused when it returns. */
export const migrationRecords = (
  image: MetadataImage,
  nowMs: number,
): readonly MetadataRecord[] => [
  ...versionRecords(image, BASE_VERSION),
  ...missingReplayBounds(image),
  ...roleMigrations(image, nowMs),
];

/** A size that an operator has set stays. */
function* missingReplayBounds(image: MetadataImage): Iterable<MetadataRecord> {
  for (const topic of REPLAYED_TOPICS) {
    const config = topicConfig(image, topic);
    if (image.topicsByName.get(topic)?.isInternal === true && !config.has(LAG_KEY)) {
      const former = formerSegmentBytes.get(topic);
      const hasFormerSize = former !== undefined && config.get(SEGMENT_KEY) === former;
      for (const [key, value] of Object.entries(replayBoundsOf(topic))) {
        if (key !== SEGMENT_KEY || hasFormerSize) {
          yield topicConfigRecord(topic, key, value);
        }
      }
    }
  }
}
