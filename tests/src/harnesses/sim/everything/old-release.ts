// Brokers that behave as those of release 675763c3 in two ways: they report its `metadata.version`,
// which turns the newer features off, and they give a deleted topic's id to its copy.

import type { AlterMirrorRequest } from "@millrace/controller/internal";
import { type Planted, submitting } from "../cluster/planted-bugs.js";
import type { Site } from "../site.js";

const OLD_METADATA_VERSION = 9;

export const withTopicId = (
  request: AlterMirrorRequest,
  topicId: string | undefined,
): AlterMirrorRequest =>
  request.newTopic && topicId !== undefined
    ? { ...request, newTopic: { ...request.newTopic, topicId } }
    : request;

export class OldRelease {
  /** The cluster that still has old brokers. */
  site: Site | undefined;
  /** Brokers that start from now on run the new release. */
  isReplaced = false;
  /** The id for the next copy of a topic. */
  reusedId: string | undefined;

  plant(planted: Planted): Planted {
    const { changeBroker = (parts) => parts } = planted;
    const reporting = submitting("registerBroker", (request: object) => ({
      ...request,
      maxMetadataVersion: OLD_METADATA_VERSION,
    }));
    const reusing = submitting("alterMirror", (request: AlterMirrorRequest) =>
      withTopicId(request, this.reusedId),
    );
    return {
      ...planted,
      changeBroker: (parts) => changeBroker(this.isReplaced ? parts : reusing(reporting(parts))),
    };
  }
}
