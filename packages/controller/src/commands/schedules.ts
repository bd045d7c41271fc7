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

/** An older release would drop a waiting replacement as a duplicate. */
export const replacementsMark = storedTable({
  resource: "replacements",
  rows: plainText,
  needs: "replacements",
  subject: "a delayed record with replace",
  isRestored: true,
});

export const areReplacementsEnabled = (image: MetadataImage): boolean =>
  replacementsMark.has(image, "enabled");

export function enableSchedules(
  image: MetadataImage,
  { replaces = false }: { readonly replaces?: boolean },
): CommandOutcome<Record<string, never>> {
  const marks = replaces ? [schedulesMark, replacementsMark] : [schedulesMark];
  const records = marks
    .filter((mark) => !mark.has(image, "enabled"))
    .map((mark) => mark.record("enabled", "true"));
  return { ok: true, records, response: {} };
}
