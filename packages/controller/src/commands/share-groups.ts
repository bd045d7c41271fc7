// The configurations of share groups.

import { GROUP_ID_LENGTH_MAX } from "@millrace/protocol/internal";
import {
  type GroupConfigKey,
  groupConfig,
  groupConfigKeys,
  groupConfigs,
} from "../image/group-config.js";
import type { MetadataImage } from "../image/metadata-image.js";
import type { MetadataRecord } from "../image/metadata-record.js";
import { type CommandOutcome, refusal } from "./command.js";

/** Every node keeps all configurations in memory. */
const RESOURCES_MAX = 200_000;

const keys: ReadonlyMap<string, GroupConfigKey> = new Map(Object.entries(groupConfigKeys));

export interface AlterGroupConfigRequest {
  readonly groupId: string;
  /** A null value deletes the entry. */
  readonly changes: readonly { readonly key: string; readonly value: string | null }[];
  readonly validateOnly: boolean;
}

/** Applies all changes, or none. */
export function alterGroupConfig(
  image: MetadataImage,
  { changes, groupId, validateOnly }: AlterGroupConfigRequest,
): CommandOutcome<Record<string, never>> {
  if (groupId === "" || groupId.length > GROUP_ID_LENGTH_MAX) {
    return refusal("INVALID_REQUEST", `a group id has 1 to ${GROUP_ID_LENGTH_MAX} characters`);
  }
  const before = groupConfig(image, groupId);
  if (before === undefined && image.configs.size >= RESOURCES_MAX) {
    return refusal("POLICY_VIOLATION", "too many groups have configurations; delete some entries");
  }
  const records: MetadataRecord[] = [];
  for (const { key, value } of changes) {
    const known = keys.get(key);
    if (value !== null && known === undefined) {
      const names = [...keys.keys()].join(", ");
      return refusal("INVALID_CONFIG", `unknown group configuration ${key}; there are ${names}`);
    }
    if (value !== null && known?.accepts(value) === false) {
      return refusal("INVALID_CONFIG", `${key}: expected ${known.expected}, not "${value}"`);
    }
    if (value !== (before?.get(key) ?? null)) {
      records.push(groupConfigs.of(groupId).record(key, value));
    }
  }
  return { ok: true, records: validateOnly ? [] : records, response: {} };
}
