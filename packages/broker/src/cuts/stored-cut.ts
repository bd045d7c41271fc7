// The newest cut of its source that a mirror has whole. Topic ids are this cluster's.

import type { MetadataImage } from "@millrace/controller";
import { type Mirror, mirroredTopics } from "@millrace/controller";
import {
  array,
  boolean,
  type Infer,
  integer,
  map,
  nullable,
  oneOf,
  scheduleEnd,
  sourceCutPosition,
  text,
  tuple,
  uuid,
} from "@millrace/protocol";

const ITEMS_MAX = 20_000_000;

const cutTopic = map({
  topicId: uuid,
  generation: integer(0),
  partitions: array(
    tuple({ startOffset: integer(0), stableOffset: integer(0), endOffset: integer(0) }),
    ITEMS_MAX,
  ),
  /** The open transactions that were not committed. */
  undecided: array(
    tuple({ partition: integer(0), producerId: integer(0), firstOffset: integer(0) }),
    ITEMS_MAX,
  ),
});
export type StoredTopic = Infer<typeof cutTopic>;

export const storedCut = map({
  /** Grows by one with each cut. The copies of delayed records name the cut that brought them. */
  number: integer(1),
  /** By the source's clock. */
  timeMs: integer(),
  /** By this cluster's clock. */
  storedMs: integer(),
  /**
   * Whether the replicas hold what a rewind needs. `starting`: they begin to, which is in time only
   * for the next cut.
   */
  hold: oneOf("none", "starting", "kept"),
  /** A promotion uses it, and has added the records that were delivered after it to `finished`. */
  isFinal: boolean,
  topics: array(cutTopic, ITEMS_MAX),
  /** The producers whose open transactions are committed. */
  committing: array(integer(0), ITEMS_MAX),
  positions: array(sourceCutPosition, ITEMS_MAX),
  /** The groups that existed here before the cut, and have no position in it. */
  ownGroups: array(text(32_767), ITEMS_MAX),
  /** The id of the source's schedule; null: it has none. */
  scheduleId: nullable(uuid),
  /** By partition of that schedule. `finished`: the tokens of copies that no longer wait. */
  schedule: array(map({ end: scheduleEnd, finished: array(text(16), ITEMS_MAX) })),
});
export type StoredCut = Infer<typeof storedCut>;

/** Returns the topics of the cut that still are this mirror's copies, by id. */
export function topicsAtCut(
  cut: StoredCut | undefined,
  image: MetadataImage,
  { name }: Pick<Mirror, "name">,
): Map<string, StoredTopic> {
  const isCurrent = ({ generation, topicId }: StoredTopic): boolean => {
    const entry = mirroredTopics(image).get(topicId);
    return (
      image.topicsById.has(topicId) && entry?.mirror === name && entry.generation === generation
    );
  };
  return new Map(cut?.topics.filter(isCurrent).map((topic) => [topic.topicId, topic]));
}

/** Returns the cut if a consistent promotion can return to it. */
export const rewindableCut = (
  cut: StoredCut | undefined,
  image: MetadataImage,
  mirror: Pick<Mirror, "name">,
): StoredCut | undefined =>
  cut?.hold === "kept" && topicsAtCut(cut, image, mirror).size > 0 ? cut : undefined;
