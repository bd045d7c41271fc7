import { mayHaveUniqueSchedules } from "@millrace/controller";
import type { Needs } from "../../../broker-services.js";

/** Stores the metadata's flag before the first unique schedule. */
export async function enableUniqueSchedules({ controller }: Needs<"controller">): Promise<void> {
  if (!mayHaveUniqueSchedules(controller.image)) {
    await controller.submit("enableSchedules", { isUnique: true });
  }
}
