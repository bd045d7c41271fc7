// Queues in Kafka's protocol: share groups (KIP-932).

export { shareAcknowledge, shareFetch } from "./share-fetch.js";
export { shareGroupDescribe, shareGroupHeartbeat } from "./share-groups.js";
export {
  alterShareGroupOffsets,
  deleteShareGroupOffsets,
  describeShareGroupOffsets,
} from "./share-offsets.js";
