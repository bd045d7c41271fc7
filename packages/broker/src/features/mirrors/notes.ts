// The remarks on a mirror that are no faults: differences from the source that stop nothing.

import type { Mirror } from "@millrace/controller";
import { remoteStorageUrl } from "../../config/remote-storage-url.js";
import type { MirrorBroker } from "./services.js";
import type { SourceView } from "./sources/source.js";
import { isTieredSource } from "./sources/topic-settings.js";
import { topicsOf } from "./topics.js";

const NOTES_MAX = 20;

export function emptySelection({ isOutbound, pattern }: Mirror): string {
  const topics = isOutbound ? "no topic" : "no topic that the login may read at the source";
  const hint = /\.[*?]/.test(pattern)
    ? ". A pattern is no regular expression: * is any text, and a dot is a dot"
    : "";
  return `${topics} matches ${pattern}, so nothing is copied${hint}`;
}

const tieringNotes = (broker: MirrorBroker, { topics }: SourceView): string[] =>
  [...topics.values()]
    .filter((topic) => isTieredSource(topic) && remoteStorageUrl(broker.config) === undefined)
    .map(
      ({ name }) =>
        `topic ${name} is tiered at the source, but this cluster has no remote.storage.url, so its disks must hold the whole history`,
    );

/** Names the records that `--last` leaves at the source. */
const partialNotes = (broker: MirrorBroker, mirror: Mirror, { topics }: SourceView): string[] =>
  topicsOf(broker.controller.image, mirror, "copying").flatMap(({ entry, topic: { name } }) => {
    const isPartial = topics
      .get(name)
      ?.partitions.some((it) => it && it.startOffset < (entry.starts[it.partition] ?? 0));
    return mirror.last !== null && !mirror.isOnce && isPartial
      ? [`only the source has the earlier records of topic ${name}, which --last has left out`]
      : [];
  });

/** Returns the notes that follow from a description of the source. */
export const sourceNotes = (broker: MirrorBroker, mirror: Mirror, view: SourceView): string[] => [
  ...(view.topics.size === 0 ? [emptySelection(mirror)] : []),
  ...partialNotes(broker, mirror, view),
  ...tieringNotes(broker, view),
];

/** Returns the ways in which a single copy differs from its source. */
export function copyWarnings(broker: MirrorBroker, view: SourceView): string[] {
  const delayed = [...view.topics.values()]
    .filter(({ delayedRecords }) => delayedRecords > 0)
    .map(
      ({ delayedRecords, name }) =>
        `the copy of topic ${name} lacks the delayed records that wait at the source (${delayedRecords}): millrace scheduled list shows them there`,
    );
  return storedNotes([...delayed, ...tieringNotes(broker, view)]);
}

/** Returns the notes in the form in which the metadata stores them. */
export function storedNotes(notes: readonly string[]): string[] {
  const sorted = [...new Set(notes)].sort();
  const more = sorted.length - NOTES_MAX;
  return more > 0 ? [...sorted.slice(0, NOTES_MAX), `${more} more notes are not shown`] : sorted;
}
