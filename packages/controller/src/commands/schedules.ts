// An older release cannot read schedules or delayed records with ids. This entry precedes the first
// of them, and raises `metadata.version`.

import type { MetadataImage } from "../image/metadata-image.js";
import { plainText, storedTable } from "../image/stored-table.js";
import type { CommandOutcome } from "./command.js";

export const schedulesMark = storedTable({
  resource: "schedules",
  rows: plainText,
  needs: "schedules",
  subject: "a schedule, rescheduling, or a delayed record's id",
  isRestored: true,
});

export const areSchedulesEnabled = (image: MetadataImage): boolean =>
  schedulesMark.has(image, "enabled");

export function enableSchedules(
  image: MetadataImage,
  _: Record<string, never>,
): CommandOutcome<Record<string, never>> {
  const entry = schedulesMark.record("enabled", "true");
  return { ok: true, records: areSchedulesEnabled(image) ? [] : [entry], response: {} };
}
