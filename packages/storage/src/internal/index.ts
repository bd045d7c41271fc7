/**
 * Names that only Millrace's own packages use. They may change in any release.
 * @packageDocumentation
 */

export { placeholderBatches } from "@millrace/protocol/internal";
export type { OtherReplicas } from "../compaction/coordinated-log.js";
export { clearDataDirectory, findFalsePartition } from "../directory/clear-directory.js";
export { START_EMPTY } from "../directory/remedies.js";
export {
  readIfPresent,
  readTextIfPresent,
  removeIfPresent,
  replaceFile,
  writeFully,
} from "../files/files.js";
export {
  CHECKED_RESTARTS_FILE,
  METADATA_LOG,
  parsePartitionDirectory,
  SCHEDULE_INDEX_SUFFIX,
  SET_ASIDE_DIRECTORY,
  segmentFileName,
  TRIAL_DIRECTORY,
} from "../files/segment-name.js";
export { CopyCheck } from "../inspect/copy-check.js";
export { canonicalTopicConfigValue, deduplicationSlackMs } from "../log-config.js";
export { batchCrcAt, hasBatch } from "../names/derived-files.js";
export { hashAsKind, kindOf, NameHash } from "../names/entries.js";
export { type NameIndex, PendingNames } from "../names/name-index.js";
export type { NameIndexes } from "../names/name-indexes.js";
export type { NameQuery } from "../names/name-types.js";
export { visibleSlice } from "../read/visible-slice.js";
export { retentionRolls } from "../retention-rolls.js";
export { Hold } from "../state/hold.js";
export { decodeProducerSnapshot, encodeProducerSnapshot } from "../state/producer-snapshot.js";
export type { ProducerEntries } from "../state/producer-state.js";
export { LASTING_PRODUCER_EPOCH } from "../state/producer-state.js";
export { listItems, parseValue } from "../topic-config-value.js";
