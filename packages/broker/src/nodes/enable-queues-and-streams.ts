import { areQueuesAndStreamsEnabled } from "@millrace/controller/internal";
import type { BrokerServices } from "../broker-services.js";

/** Raises `metadata.version` before the first record of a share group or a stream application. */
export async function enableQueuesAndStreams({ controller }: BrokerServices): Promise<void> {
  if (!areQueuesAndStreamsEnabled(controller.image)) {
    await controller.submit("enableQueuesAndStreams", {});
  }
}
