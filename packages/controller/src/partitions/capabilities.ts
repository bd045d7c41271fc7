// Which brokers can serve which partitions. No placement gives a broker one that it cannot serve.

import { canonicalTopicConfigValue } from "@millrace/storage";
import type { BrokerImage, MetadataImage } from "../image/metadata-image.js";
import { inForceOf, reportOf } from "../image/start-up-values.js";
import { REMOTE_STORAGE_URL } from "../keys/catalogue.js";

export const TIERING_KEY = "remote.storage.enable";

/** The demands of a topic's partitions on their brokers. */
export interface TopicNeeds {
  readonly isTiered: boolean;
}

export const NO_NEEDS: TopicNeeds = { isTiered: false };

/** @param config the topic's own entries */
export const needsOf = (config: ReadonlyMap<string, string>): TopicNeeds => ({
  isTiered: canonicalTopicConfigValue(TIERING_KEY, config.get(TIERING_KEY) ?? "false") === "true",
});

const isDirectory = (url: string): boolean => url.startsWith("file:");

/**
 * Whether the broker has the cluster's object store. One of an earlier release does not say.
 * Brokers may mount one directory under different paths, so paths are not compared. A broker with
 * a wrong directory notices that before it uploads, and then keeps its segments.
 */
export function hasStore(image: MetadataImage, broker: BrokerImage): boolean {
  const report = reportOf(image, broker);
  const own = report?.[REMOTE_STORAGE_URL];
  if (own === undefined) {
    return report === undefined;
  }
  const common = inForceOf(image)?.values[REMOTE_STORAGE_URL] ?? own;
  return own === common || (isDirectory(own) && isDirectory(common));
}

export const canServe = (image: MetadataImage, broker: BrokerImage, needs: TopicNeeds): boolean =>
  !needs.isTiered || hasStore(image, broker);

/** Returns why one of the brokers cannot serve a topic; undefined if all can. */
export function capabilityProblem(
  image: MetadataImage,
  brokers: Iterable<BrokerImage>,
  needs: TopicNeeds,
): string | undefined {
  const unable = [...brokers].find((broker) => !canServe(image, broker, needs));
  return unable === undefined
    ? undefined
    : `broker ${unable.nodeId} cannot serve a tiered topic: restart it with the cluster's ${REMOTE_STORAGE_URL}`;
}
