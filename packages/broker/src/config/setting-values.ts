// The values of a cluster setting at each level, as both protocols describe them.

import {
  type ClusterSettingName,
  clusterSetting,
  clusterSettingKeys,
  storedSettings,
} from "@millrace/controller";
import type { NodeId } from "@millrace/protocol";
import type { Needs } from "../broker-services.js";

export interface SettingValue {
  readonly value: string;
  /** `node`: set for one running broker. `broker`: from its start-up configuration. */
  readonly source: "node" | "cluster" | "broker" | "default";
}

export const settingNames = Object.keys(clusterSettingKeys) as readonly ClusterSettingName[];

/** Returns the values from the one in force down to the default. */
export function settingValues(
  { config, controller: { image }, runtime }: Needs<"config" | "controller" | "runtime">,
  name: ClusterSettingName,
  nodeId?: NodeId,
): [SettingValue, ...SettingValue[]] {
  const standard = name.endsWith(".replication.throttled.rate")
    ? clusterSetting(image, "replica.move.bytes.per.second", nodeId)
    : clusterSettingKeys[name].default;
  const level = runtime.logger.threshold?.initial;
  const overrides = [
    ["broker", name === "log.level" && level !== standard ? level : config.entries[name]],
    ["cluster", storedSettings(image).get(name)],
    ["node", nodeId === undefined ? undefined : storedSettings(image, nodeId).get(name)],
  ] as const;
  const values: [SettingValue, ...SettingValue[]] = [{ value: standard, source: "default" }];
  for (const [source, value] of overrides) {
    if (value !== undefined) {
      values.unshift({ value, source });
    }
  }
  return values;
}
