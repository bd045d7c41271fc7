import type { MetadataImage } from "./metadata-image.js";
import { plainText, storedTable } from "./stored-table.js";

export const FLAG_KEY = "enabled";

/** Its one row precedes the first unique schedule, so that other clusters need not search for any. */
export const uniqueSchedulesFlag = storedTable({
  resource: "unique-schedules",
  rows: plainText,
  subject: "the flag of unique schedules",
  isRestored: true,
});

export const mayHaveUniqueSchedules = (image: MetadataImage): boolean =>
  uniqueSchedulesFlag.has(image, FLAG_KEY);
