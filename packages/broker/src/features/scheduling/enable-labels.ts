import { areSchedulesEnabled } from "@millrace/controller/internal";
import type { SchedulerServices } from "./lane.js";

/**
 * Raises `metadata.version` before the first envelope with a label.
 * @throws MillraceError `POLICY_VIOLATION` while a broker runs an older release
 */
export async function enableLabels({
  controller,
}: Pick<SchedulerServices, "controller">): Promise<void> {
  if (!areSchedulesEnabled(controller.image)) {
    await controller.submit("enableSchedules", {});
  }
}
