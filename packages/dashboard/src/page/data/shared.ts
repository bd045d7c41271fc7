// The code that the page shares with the command line, so that both give the same results.

export {
  type ConnectedClient,
  clusterFigures,
  connectedClients,
  deletedText,
  type GroupHealth,
  hasLogin,
  isFailing,
  lagText,
  mirrorLagText,
  type PartitionLag,
  type QueueActivity,
  type Removal,
  type RemovalPlan,
  recentValue,
  topicState,
  trafficProblems,
} from "@millrace/client-admin";
export {
  base64Of,
  encodeRecordLine,
  jsonBytes,
  type PrintableRecord,
  parseJson,
  parseOffset,
  plainSetting,
  stringifyJson,
} from "@millrace/client-core";
export type { ResponseOf } from "@millrace/protocol";
export {
  aclCommand,
  DEAD_LETTER_MARKS_PREFIX,
  deadLetterTopicOf,
  delayedJobId,
  keptBy,
  parseDelayedId,
  pasteable,
  shownName,
} from "@millrace/protocol";
