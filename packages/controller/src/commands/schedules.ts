// An older release cannot read schedules or delayed records with ids. This entry precedes the first
// of them, and raises `metadata.version`.

import { configResourceKey, type MetadataImage } from "../image/metadata-image.js";
import type { MetadataRecord } from "../image/metadata-record.js";
import type { CommandOutcome } from "./command.js";

export const SCHEDULES_RESOURCE = "schedules";

export const areSchedulesEnabled = (image: MetadataImage): boolean =>
  image.configs.has(configResourceKey("cluster", SCHEDULES_RESOURCE));

export function enableSchedules(
  image: MetadataImage,
  _: Record<string, never>,
): CommandOutcome<Record<string, never>> {
  const entry: MetadataRecord = {
    kind: "config",
    body: {
      resourceType: "cluster",
      resourceName: SCHEDULES_RESOURCE,
      key: "enabled",
      value: "true",
    },
  };
  return { ok: true, records: areSchedulesEnabled(image) ? [] : [entry], response: {} };
}
