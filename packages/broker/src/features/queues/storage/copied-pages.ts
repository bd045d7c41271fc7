// Prepares the cluster for the pages that come with a mirrored or restored position.

import { allBrokersSupport, failurePagesMark, hasMark } from "@millrace/controller/internal";
import { isFailurePage, withoutFailurePages } from "@millrace/protocol/internal";
import type { Needs } from "../../../broker-services.js";
import { enableParking } from "../../../nodes/enable-queues-and-streams.js";
import type { QueuePosition } from "./queue-progress.js";

/** Raises `metadata.version` as the pages need. Resolves to the position, without pages that a broker would misread. */
export async function admitPages<Position extends QueuePosition>(
  broker: Needs<"controller">,
  position: Position,
): Promise<Position> {
  const { controller } = broker;
  if (position.pages !== undefined) {
    await enableParking(broker);
  }
  if (position.pages?.some(isFailurePage) && !hasMark(controller.image, failurePagesMark)) {
    if (!allBrokersSupport(controller.image, "failurePages")) {
      return withoutFailurePages(position);
    }
    await controller.submit("enableFailurePages", {});
  }
  return position;
}
