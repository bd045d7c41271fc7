import { type MetadataImage, roleOf } from "@millrace/controller";
import type { TopicId, TopicRole } from "@millrace/protocol";
import type { Access } from "./access.js";

/** Returns a topic's role, without an owner that the caller may not know. A queue's name is that of its topic too. */
export function shownRoleOf(
  image: MetadataImage,
  topicId: TopicId,
  access: Access,
): TopicRole | undefined {
  const role = roleOf(image, topicId);
  return !role || access.shows("group", role.owner) || access.shows("topic", role.owner)
    ? role
    : { ...role, owner: "" };
}
