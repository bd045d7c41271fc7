// Looks at many waits at once. After a restart a client sends all its waits again, and most of their jobs
// have not moved. A check of each would read its record and search for its result.

import { resultsTopicOf } from "@millrace/protocol";
import { topicResource } from "../../../../requests/authorization.js";
import type { RecordPlace } from "../job/job-rules.js";
import type { QueueReader } from "../job/queue-reader.js";
import { resultsTopic } from "../job/side-records.js";
import { askNode, leaderOf } from "../peers/peer-requests.js";

export interface PlacedWait {
  readonly jobId: string;
  readonly record: RecordPlace;
}

/**
 * Resolves to whether each wait needs no check: its record is there, its job is unfinished, and no result
 * has its id. As in a check, the states are read before the results.
 */
export async function areQuiet(
  reader: QueueReader,
  partition: number,
  waits: readonly PlacedWait[],
): Promise<boolean[]> {
  const { access, broker, topic } = reader;
  access.demand([topicResource(resultsTopicOf(topic.name))]);
  const places = waits.map(({ record }) => record);
  const ended = new Set(
    await reader.ended(
      partition,
      places.map(({ offset }) => offset),
    ),
  );
  const { areLost } = await askNode(broker, leaderOf(broker, topic, partition), "findNames", {
    topicId: topic.topicId,
    partition,
    places,
  });
  const results = resultsTopic(reader);
  const named =
    results &&
    (await askNode(broker, leaderOf(broker, results, 0), "findNames", {
      topicId: results.topicId,
      partition: 0,
      jobIds: waits.map(({ jobId }) => jobId),
    }));
  return places.map(
    ({ offset }, at) => !ended.has(offset) && areLost[at] === false && !named?.offsets[at]?.length,
  );
}
