import type { MetadataImage } from "./metadata-image.js";
import { plainText, storedTable } from "./stored-table.js";

export const MARK_KEY = "enabled";

/** Its one row precedes the first unique schedule, so that other clusters need not search for any. */
export const uniqueSchedulesMark = storedTable({
  resource: "unique-schedules",
  rows: plainText,
  subject: "the mark of unique schedules",
  isRestored: true,
});

export const mayHaveUniqueSchedules = (image: MetadataImage): boolean =>
  uniqueSchedulesMark.has(image, MARK_KEY);
