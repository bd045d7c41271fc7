// The refusals that several requests about jobs share.

import type { MetadataImage } from "@millrace/controller";
import { brokerWithout } from "@millrace/controller/internal";
import { isMillraceError, MillraceError } from "@millrace/protocol";
import type { Partition } from "../../../partitions/partition.js";

/** @throws MillraceError `OFFSET_NOT_AVAILABLE` while a new leader does not know the end */
export function caughtUp(partition: Partition): Partition {
  if (partition.leader?.isCaughtUp === false) {
    throw new MillraceError("OFFSET_NOT_AVAILABLE", "the new leader does not know the end yet");
  }
  return partition;
}

/** @throws MillraceError `UNSUPPORTED_VERSION`, which says what an older broker would do */
export function demandSupport(
  image: MetadataImage,
  feature: Parameters<typeof brokerWithout>[1],
  harm: string,
): void {
  const older = brokerWithout(image, feature);
  if (older !== undefined) {
    const message = `broker ${older.nodeId} runs a release that ${harm}; upgrade all brokers first`;
    throw new MillraceError("UNSUPPORTED_VERSION", message);
  }
}

export const isMissingGroup = (error: unknown): boolean =>
  isMillraceError(error) && error.code === "GROUP_ID_NOT_FOUND";

/** For `catch`: a group that does not exist gives undefined. */
export const unlessMissingGroup = (error: unknown): Promise<undefined> =>
  isMissingGroup(error) ? Promise.resolve(undefined) : Promise.reject(error);
