// A delayed record as lists and look-ups show it.

import type { MetadataImage } from "@millrace/controller";
import type { ResponseOf } from "@millrace/protocol";
import { priorityIn } from "@millrace/protocol";
import { type Entry, shownTokenOf } from "../waiting/entry.js";

export type Preview = ResponseOf<"listScheduled">["records"][number];

const PREVIEW_BYTES = 256;

export function previewOf(image: MetadataImage, entry: Entry): Preview {
  const { dueAtMs, key, label, offset, partition, topicId, value } = entry;
  return {
    offset,
    token: shownTokenOf(entry),
    recordId: label?.kind === "record" ? label.name : "",
    topic: image.topicsById.get(topicId)?.name ?? "",
    partition,
    deliverAt: dueAtMs,
    key: key?.slice(0, PREVIEW_BYTES) ?? null,
    value: value?.slice(0, PREVIEW_BYTES) ?? null,
    valueBytes: value?.length ?? 0,
    priority: priorityIn(entry.headers),
  };
}
