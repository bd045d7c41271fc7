// Whether the balancer works: always, never, or until a requested rebalance is complete.

import { clusterSetting } from "../image/cluster-settings.js";
import { configResourceKey, type MetadataImage } from "../image/metadata-image.js";
import type { MetadataRecord } from "../image/metadata-record.js";
import { BALANCER_FEATURE } from "../image/metadata-version.js";

const RESOURCE = "rebalance";

export type BalancerMode = "on" | "off" | "once";

export function balancerMode(image: MetadataImage): BalancerMode {
  const setting = clusterSetting(image, "balancer.enable");
  if (setting === "true" || (setting === "auto" && image.features.has(BALANCER_FEATURE))) {
    return "on";
  }
  return isRebalanceRequested(image) ? "once" : "off";
}

export const isRebalanceRequested = (image: MetadataImage): boolean =>
  image.configs.has(configResourceKey("cluster", RESOURCE));

export const rebalanceRecord = (isWanted: boolean): MetadataRecord => ({
  kind: "config",
  body: {
    resourceType: "cluster",
    resourceName: RESOURCE,
    key: "requested",
    value: isWanted ? "true" : null,
  },
});

export const isRebalanceRecord = ({ body, kind }: MetadataRecord): boolean =>
  kind === "config" && body.resourceType === "cluster" && body.resourceName === RESOURCE;
