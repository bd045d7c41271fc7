// The metadata's tables about holds (ADR 64): the holds that have ended, and the topics that refuse
// records because a firm hold fills a disk.

import {
  type Infer,
  integer,
  map,
  oneOf,
  pasteable,
  sparse,
  type TopicId,
  text,
} from "@millrace/protocol";
import type { MetadataImage } from "../image/metadata-image.js";
import { json, storedTable, storedTables } from "../image/stored-table.js";
import { letterStanding } from "../image/topic-roles.js";
import type { Problem } from "./problem.js";

const endedHoldSchema = map({
  /** A group before this offset has missed records or tombstones. */
  offset: integer(0),
  atMs: integer(0),
  /** With "tombstones", whatever has ended their hold, the records around them stay. */
  cause: oneOf("age", "disk", "tombstones"),
  /** On a mirror, whose commits are younger than the source's: when it last copied a group that had lost its hold. */
  copiedAtMs: sparse<number | undefined>(integer(0), undefined),
});

export type EndedHold = Infer<typeof endedHoldSchema>;

/** By topic id, and then by partition. */
export const endedHolds = storedTables({
  prefix: "ended-holds:",
  rows: json(endedHoldSchema),
  subject: "the end of a hold",
  isRestored: true,
});

/** By group id: when a coordinator that was short of memory deleted the group's offsets. */
export const expiredGroups = storedTable({
  resource: "expired-groups",
  rows: json(integer(0)),
  subject: "the expiry of a group",
  isRestored: true,
});

const refusalSchema = map({
  /** The held partition, whose leader ends the refusal. */
  topicId: text(),
  partition: integer(0),
  kind: oneOf("jobs", "letters", "steps"),
  /** The oldest unfinished job or open letter, or the first step of such a job. */
  offset: integer(0),
  /** The broker whose disk is nearly full. */
  nodeId: integer(0),
});

export type HoldRefusal = Infer<typeof refusalSchema>;

/** By the id of the topic that refuses records. */
export const holdRefusals = storedTable({
  resource: "hold-refusals",
  rows: json(refusalSchema),
  subject: "a topic's refusal of records",
  isRestored: false,
});

/** Returns why the topic takes no new records, with the remedy; undefined if it takes them. */
export function holdRefusalOf(image: MetadataImage, topicId: TopicId): string | undefined {
  const row = holdRefusals.all(image).get(topicId);
  const [refused, held] = row ? [topicId, row.topicId].map((id) => image.topicsById.get(id)) : [];
  if (row === undefined || refused === undefined || held === undefined) {
    return undefined;
  }
  const { kind, nodeId, offset, partition } = row;
  const { name } = held;
  const isGuessed = letterStanding(image, held.topicId) === "guessed";
  const texts = {
    jobs: [
      "unfinished job",
      `Let it finish or remove it, or delete it with ${pasteable`millrace topics trim ${name} --partition ${partition} --before ${offset + 1}`}`,
    ],
    letters: [
      "open dead letter",
      `Retry the letters with ${pasteable`millrace dead replay ${name}`}, or remove them with ${pasteable`millrace dead drop ${name}`}${isGuessed ? `. If it is no dead-letter topic: ${pasteable`millrace topics role ${name} --clear`}` : ""}`,
    ],
    steps: [
      "unfinished job with the step",
      `Let it finish or remove it; ${pasteable`millrace topics describe ${name}`} names it`,
    ],
  };
  const [holder, remedy] = texts[kind];
  return `Topic ${refused.name} takes no new records, because the disk of broker ${nodeId} is nearly full, and the ${holder} at offset ${offset} of ${name}-${partition} keeps expired records on it. ${remedy}`;
}

export const holdProblems = (image: MetadataImage): Problem[] =>
  holdRefusals.keys(image).flatMap((topicId) => {
    const message = holdRefusalOf(image, topicId);
    return message === undefined ? [] : { code: "hold-fills-disk", severity: "error", message };
  });
