// A unique schedule needs a queue of one partition. Only the delay log's leaders know which exist.

import type { TopicImage } from "@millrace/controller";
import { mayHaveUniqueSchedules } from "@millrace/controller";
import { MillraceError, pasteable, reasonOf, SCHEDULED_TOPIC } from "@millrace/protocol";
import type { Needs } from "../../../broker-services.js";

const options = { channel: "control", timeoutMs: 5_000 } as const;

/** Resolves to the reason why the topic gets no second partition, if any. Never rejects. */
export async function partitionObstacle(
  { controller: { image }, nodes }: Needs<"controller" | "nodes">,
  { name, topicId }: TopicImage,
): Promise<MillraceError | undefined> {
  const schedule = mayHaveUniqueSchedules(image)
    ? image.topicsByName.get(SCHEDULED_TOPIC)
    : undefined;
  const asked = (schedule?.partitions ?? []).map(async ({ leader, partition }) => {
    const request = { partition, after: "", topicId, limit: 1, onlyUnique: true };
    return (await nodes.request(leader, "listSchedules", request, options)).body.schedules;
  });
  try {
    const id = (await Promise.all(asked)).flat()[0]?.id;
    if (id === undefined) {
      return undefined;
    }
    const message = `topic ${name} must keep one partition, because its schedule ${id} is unique. Set it without unique, or delete it first: ${pasteable`millrace schedules delete ${id}`}`;
    return new MillraceError("POLICY_VIOLATION", message);
  } catch (error) {
    const message = `cannot tell whether topic ${name} has a unique schedule: ${reasonOf(error)}`;
    return new MillraceError("LEADER_NOT_AVAILABLE", message);
  }
}
