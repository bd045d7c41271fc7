// The name of the range in which the schema registry issues ids. A new name leaves a wide gap, so
// that no id of a history that this cluster does not know is issued again.

import { configResourceKey, type MetadataImage } from "../image/metadata-image.js";
import type { MetadataRecord } from "../image/metadata-record.js";
import { mirrorsOf } from "./mirror-entries.js";

const RESOURCE = "schemas";
const KEY = "id-range";

/** @param name a text that no other cluster has, such as a random UUID */
export const schemaIdRangeRecord = (name: string): MetadataRecord => ({
  kind: "config",
  body: { resourceType: "cluster", resourceName: RESOURCE, key: KEY, value: name },
});

/** Returns undefined while the cluster may simply continue after its highest id. */
export function schemaIdRange(image: MetadataImage, clusterId: string): string | undefined {
  // A mirror's source issues the next ids itself.
  const followsSchemas = [...mirrorsOf(image).values()].some(
    ({ copiesSchemas, isOutbound, state }) =>
      copiesSchemas && !isOutbound && state !== "promoted" && state !== "blocked",
  );
  const stored = image.configs.get(configResourceKey("cluster", RESOURCE))?.get(KEY);
  return stored ?? (followsSchemas ? clusterId : undefined);
}
