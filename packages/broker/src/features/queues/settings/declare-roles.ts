// Stores what clients say about their topics. A client works without the role, so it never fails or
// waits long for the controller.

import { declaredChange, type RoleChange } from "@millrace/controller";
import type { Needs } from "../../../broker-services.js";
import { within } from "../../../util/within.js";

const CONTROLLER_TIMEOUT_MS = 1_000;

/** Never rejects. */
export async function declareRoles(
  { controller, runtime }: Needs<"controller" | "runtime">,
  wanted: readonly RoleChange[],
): Promise<void> {
  const changes = wanted.filter((it) => declaredChange(controller.image, it) !== undefined);
  if (changes.length > 0) {
    const stored = controller
      .submit("alterTopicRoles", { changes, isDecision: false })
      .catch((error: unknown) => {
        runtime.logger.warn({ error }, "the role of a topic could not be recorded in the metadata");
      });
    await within(runtime.clock, CONTROLLER_TIMEOUT_MS, stored).catch(() => undefined);
  }
}
