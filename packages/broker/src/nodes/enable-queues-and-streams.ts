import {
  allBrokersSupport,
  hasMark,
  parkedJobsMark,
  queuesMark,
} from "@millrace/controller/internal";
import type { Needs } from "../broker-services.js";

type Services = Needs<"controller">;

/** Raises `metadata.version` before the first record of a share group or a stream application. */
export async function enableQueuesAndStreams({ controller }: Services): Promise<void> {
  if (!hasMark(controller.image, queuesMark)) {
    await controller.submit("enableQueuesAndStreams", {});
  }
}

/**
 * Raises `metadata.version` before the first parked job, stored token bucket or cut in parts, unless
 * a broker runs an older release.
 */
export async function enableParking({ controller }: Services): Promise<void> {
  if (
    !hasMark(controller.image, parkedJobsMark) &&
    allBrokersSupport(controller.image, "parkedJobs")
  ) {
    await controller.submit("enableParkedJobs", {});
  }
}
