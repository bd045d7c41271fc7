import type { MetadataImage } from "../../image/metadata-image.js";
import {
  FLAG_KEY,
  mayHaveUniqueSchedules,
  uniqueSchedulesFlag,
} from "../../image/unique-schedules.js";
import type { CommandOutcome } from "../command.js";

/** Notes that the cluster may have unique schedules. A controller of 0.11.0 reads `isUnique`. */
export function enableSchedules(
  image: MetadataImage,
  _request: { readonly isUnique: true },
): CommandOutcome<Record<string, never>> {
  const records = mayHaveUniqueSchedules(image)
    ? []
    : [uniqueSchedulesFlag.record(FLAG_KEY, "true")];
  return { ok: true, records, response: {} };
}
