// A copy deletes the source's trimmed records only after the next cut. A promotion can come first,
// so it stores the source's log starts, and applies them once the topics are writable.

import type { AlterMirrorRequest } from "@millrace/controller";
import { errorName } from "@millrace/protocol";
import { demandSuccess } from "../../cluster-requests.js";
import type { SourceView } from "../sources/source.js";
import type { OwnTopic } from "../topics.js";
import type { Pass } from "../workers/pass.js";

const TIMEOUT_MS = 4_000;

/** Returns the entries of the topics whose source begins later than their entry says. */
export function withSourceStarts(pass: Pass, view: SourceView): AlterMirrorRequest["topics"] {
  return pass.topics("copying").flatMap(({ entry, topic: { name, partitions, topicId } }) => {
    const source = view.topics.get(name)?.partitions ?? [];
    const starts = partitions.map(({ partition }) =>
      Math.max(entry.starts[partition] ?? 0, source[partition]?.startOffset ?? 0),
    );
    const hasMoved = starts.some((start, partition) => start > (entry.starts[partition] ?? 0));
    return hasMoved ? [{ topicId, entry: { ...entry, starts } }] : [];
  });
}

/** Deletes a promoted topic's records before its starts. @throws MillraceError */
export async function trimToStarts({ own }: Pass, { entry, topic }: OwnTopic): Promise<void> {
  const trimmed = topic.partitions.filter(({ partition }) => (entry.starts[partition] ?? 0) > 0);
  for (const [leader, led] of Map.groupBy(trimmed, (each) => each.leader)) {
    const partitions = led.map(({ partition }) => ({
      topicId: topic.topicId,
      partition,
      beforeOffset: entry.starts[partition] ?? 0,
    }));
    const request = { partitions, timeoutMs: TIMEOUT_MS };
    const { body } = await own.request(leader, "deleteRecords", request);
    // A copy that was promoted before it reached its start has nothing to delete.
    demandSuccess(
      body.partitions.filter((it) => errorName(it.errorCode) !== "OFFSET_OUT_OF_RANGE"),
    );
  }
}
