import {
  brokerWithout,
  hasMark,
  replacementsMark,
  schedulesMark,
  uniqueSchedulesMark,
} from "@millrace/controller/internal";
import { MillraceError } from "@millrace/protocol";
import type { Needs } from "../../../broker-services.js";

/**
 * Raises `metadata.version` before the first envelope with a label.
 * @throws MillraceError `POLICY_VIOLATION` while a broker runs an older release
 */
export async function enableLabels({ controller }: Needs<"controller">): Promise<void> {
  if (!hasMark(controller.image, schedulesMark)) {
    await controller.submit("enableSchedules", {});
  }
}

/**
 * Raises `metadata.version` before the first record with `replace`.
 * @throws MillraceError `POLICY_VIOLATION` while a broker runs an older release
 */
export async function enableReplacements({ controller }: Needs<"controller">): Promise<void> {
  // An older controller would ignore the request's field, and report a success.
  const older = brokerWithout(controller.image, "replacements");
  if (older !== undefined) {
    const message = `replace needs broker ${older.nodeId} to run a newer release: upgrade all brokers first`;
    throw new MillraceError("POLICY_VIOLATION", message);
  }
  if (!hasMark(controller.image, replacementsMark)) {
    await controller.submit("enableSchedules", { replaces: true });
  }
}

/**
 * Raises `metadata.version` before the first unique schedule.
 * @throws MillraceError `UNSUPPORTED_VERSION` while a broker runs an older release
 */
export async function enableUniqueSchedules({ controller }: Needs<"controller">): Promise<void> {
  // An older controller would ignore the request's field, and report a success.
  const older = brokerWithout(controller.image, "uniqueSchedules");
  if (older !== undefined) {
    const message = `unique needs broker ${older.nodeId} to run a newer release: upgrade all brokers first`;
    throw new MillraceError("UNSUPPORTED_VERSION", message);
  }
  if (!hasMark(controller.image, uniqueSchedulesMark)) {
    await controller.submit("enableSchedules", { isUnique: true });
  }
}
