// Cuts: the offsets of many partitions at one moment, for backups and mirrors.

import { array, integer, map, nullable, oneOf, optional, text, tuple } from "../../schema.js";
import { count, int32, topicId } from "../fields.js";

const PARTITIONS_MAX = 1_000_000;

export const cutMark = tuple({
  topicId,
  partition: count,
  leaderEpoch: int32,
  startOffset: integer(0),
  /** The last stable offset. */
  stableOffset: integer(0),
  /** The high watermark. */
  endOffset: integer(0),
});

export const takeCutRequest = map({
  cutId: text(64),
  step: oneOf("prepare", "pause", "resume", "release"),
  /** For "pause": the topics of a mirror's cut; null: all topics, for a backup. */
  topicIds: optional(nullable(array(topicId, PARTITIONS_MAX)), null),
});

export const takeCutResponse = map({
  /**
   * For "resume": the partitions that this broker leads, or none if the pause had ended already.
   * For "release": those whose logs have kept all that the cut needs.
   */
  marks: array(cutMark, PARTITIONS_MAX),
});
