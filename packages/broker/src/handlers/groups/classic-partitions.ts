// Which partitions the members of a classic group have. For the coordinator that is what their
// leader wrote, mere bytes; people want to read it.

import type { GroupDescription } from "@millrace/groups";
import { decodeConsumerAssignment } from "@millrace/kafka-protocol";
import type { Needs } from "../../broker-services.js";

type Services = Needs<"controller">;

type Partitions = GroupDescription["members"][number]["partitions"];

/** Other groups come back as they are. */
export function withClassicPartitions<Described extends GroupDescription>(
  { controller }: Services,
  group: Described,
): Described {
  const { classic } = group;
  if (classic?.protocolType !== "consumer") {
    return group;
  }
  const assignments = new Map(classic.members.map((each) => [each.memberId, each.assignment]));
  const members = group.members.map((member) => {
    const partitions = read(assignments.get(member.memberId)).flatMap(({ partitions, topic }) => {
      const topicId = controller.image.topicsByName.get(topic)?.topicId;
      return topicId === undefined
        ? []
        : [{ topicId, partitions: partitions.filter((partition) => partition >= 0) }];
    }) as Partitions;
    return { ...member, partitions, target: partitions };
  });
  return { ...group, members };
}

function read(
  assignment: Uint8Array = new Uint8Array(),
): ReturnType<typeof decodeConsumerAssignment> {
  try {
    return decodeConsumerAssignment(assignment);
  } catch {
    // A leader may write what it likes.
    return [];
  }
}
