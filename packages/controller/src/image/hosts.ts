// The machines of a cluster. Replicas and voters spread over hosts, because a host's nodes share
// its power and its disks.

import type { BrokerImage } from "./metadata-image.js";

export const hostOf = ({ hostId, nodeId }: BrokerImage): string | number => hostId ?? nodeId;

export const hostCount = (brokers: Iterable<BrokerImage>): number =>
  new Set(Array.from(brokers, hostOf)).size;
