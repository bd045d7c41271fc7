// Looks up the topic that a request names, which another broker may just have created.

import type { TopicImage } from "@millrace/controller";
import { visibleTopic } from "@millrace/controller";
import { MillraceError } from "@millrace/protocol";
import { printable } from "@millrace/runtime";
import type { Needs } from "../../broker-services.js";

/** @throws MillraceError `UNKNOWN_TOPIC_OR_PARTITION` */
export async function topicNamed(
  { controller, freshMetadata }: Needs<"controller" | "freshMetadata">,
  name: string,
): Promise<TopicImage> {
  if (visibleTopic(controller.image, name) === undefined) {
    await freshMetadata.whenCurrent();
  }
  const topic = visibleTopic(controller.image, name);
  if (topic === undefined) {
    throw new MillraceError(
      "UNKNOWN_TOPIC_OR_PARTITION",
      `the topic ${printable(name, 249)} does not exist: create it with \`millrace topics create\``,
    );
  }
  return topic;
}
