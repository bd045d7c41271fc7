/**
 * Names that only Millrace's own packages use. They may change in any release.
 * @packageDocumentation
 */

export { bundledApis } from "../apis.js";
export { writeInt16, writeInt32, writeInt64 } from "../bytes/big-endian.js";
export { partitionForText } from "../bytes/murmur2.js";
export { utf8Of } from "../bytes/utf8.js";
export { type CborX, createCborX } from "../cbor/cbor-x.js";
export type { Sliced } from "../cbor/sliced.js";
export { aclCommand } from "../command-text/acl-command.js";
export { pasteable } from "../command-text/pasteable.js";
export { provesNotAppended } from "../definite-errors.js";
export {
  type Duplicates,
  decodeDuplicates,
  differingAppendWarning,
  differingDuplicateWarning,
  encodeDuplicates,
  type FirstRecord,
  valueChecksum,
} from "../duplicates.js";
export { checkRequestSliced, encodeResponseSliced, readRequestSliced } from "../frame.js";
export {
  COPY_MARK_BYTES,
  hasCopiedAppendId,
  isAppendHeader,
  ownsAppendId,
  transactionalAppendHeaders,
  withCopiedAppendId,
} from "../marks/append-mark.js";
export {
  APPEND_ID_HEADER,
  APPEND_MARK_HEADER,
  deadLetterHeaders,
  EXPIRY_HEADER,
  JOB_ERROR_HEADER,
  JOB_PRIORITY_HEADER,
  JOB_RECORD_HEADER,
  JOB_RUN_HEADER,
  JOB_TOKEN_HEADER,
  LETTER_OFFSET_HEADER,
  LETTER_STORE_HEADER,
  MAX_DELAY_HEADER,
  mayHaveHeader,
  PLACED_BY_KEY_HEADER,
  RECORD_COPY_HEADER,
  RECORD_ID_HEADER,
  RECORD_MARK_HEADER,
  REPLAY_FIRST_HEADER,
  REPLAY_ORIGIN_HEADER,
  REPLAY_SEAL_HEADER,
  REPLAY_TARGET_HEADER,
  SCHEDULE_ID_HEADER,
  SCHEDULE_TIME_HEADER,
  schemaIdHeaders,
  TTL_HEADER,
} from "../marks/control-headers.js";
export { countsFor, type RecordReader, readers } from "../marks/counts-for.js";
export {
  DEAD_LETTER_MARKS_PREFIX,
  deadLetterMarksGroup,
  encodeMarks,
  finishedLetters,
  groupBesideMarks,
  HAS_RETRIES,
  type LetterSpan,
  marksGroupOfCopy,
  marksSupersededLetters,
  mergeSpans,
  TOO_MANY_MARKS,
} from "../marks/dead-letter-marks.js";
export { formatIdMark, type IdMark, parseIdMark } from "../marks/id-mark.js";
export {
  asJobToken,
  deadLetterTopicOf,
  delayedJobId,
  type JobRecord,
  jobIdAt,
  parseDelayedJobId,
  parseJobRecord,
  resultsTopicOf,
} from "../marks/job-id.js";
export { JOB_PRIORITY_MAX, priorityIn } from "../marks/job-priority.js";
export { type JobRun, jobRunText, parseJobRun } from "../marks/job-run.js";
export {
  ANY_VERSION,
  expectationProblem,
  keyLimits,
  keyName,
  NO_VERSION,
  parseVersion,
  type VersionedRecord,
  versionOfRecord,
  versionProblem,
} from "../marks/key-version.js";
export { readdressedPayload, type TopicRenaming } from "../marks/readdress.js";
export {
  BATCH_RECORD_IDS_MAX,
  contentChecksum,
  headersOfCopy,
  RECORD_ID_BYTES_MAX,
  recordIdProblem,
  withoutRecordId,
} from "../marks/record-id.js";
export {
  isSealed,
  replayGroupIn,
  replayOriginHeader,
  replayOriginIn,
  replaySealHeader,
  replayTargetHeader,
} from "../marks/replay-target.js";
export {
  type CopyOrigin,
  copyKey,
  copyOriginOf,
  idTokenOf,
  parseScheduleId,
  type ScheduleId,
  scheduleIdOf,
  sentKey,
  tokenOf,
} from "../marks/schedule-id.js";
export { withoutSteering } from "../marks/steering-headers.js";
export { conflictError } from "../marks/version-conflict.js";
export {
  type BrokerCondition,
  type BrokerFault,
  type BrokerRoom,
  brokerFault,
  DISK_ERROR_BYTES_MAX,
  type DiskCondition,
  type LinkState,
} from "../messages/cluster/fitness.js";
export { recordLoss } from "../messages/cluster/replicas.js";
export { GROUP_ID_LENGTH_MAX, type QueuePage } from "../messages/groups/groups.js";
export { REPLACED_NOTE } from "../messages/keys.js";
export { type ForwardedUser, forwardedUser } from "../messages/nodes.js";
export { JOB_WAITS_MAX, READ_JOBS_MAX, WATCHED_JOBS_MAX } from "../messages/queues/jobs.js";
export {
  changeResults,
  JOB_PREVIEW_BYTES,
  jobChanges,
  jobStates,
  LISTED_JOBS_MAX,
  RATE_PERIOD_MS_MIN,
  RUNNING_LIMIT_MAX,
} from "../messages/queues/queue-control.js";
export {
  JOB_NOTE_BYTES_MAX,
  queueActions,
  queueProgress,
  queueStateSteps,
  SUSPECT_INTERRUPTIONS,
} from "../messages/queues/queues.js";
export { LISTED_SCHEDULED_MAX } from "../messages/queues/scheduling.js";
export { UNIQUE_JOBS_MAX } from "../messages/queues/unique-jobs.js";
export { branchKind, topicHistory } from "../messages/records/history.js";
export { SEARCHED_NAMES_MAX } from "../messages/records/record-ids.js";
export { UPLOADED_PARTITIONS_MAX } from "../messages/recovery/backups.js";
export { scheduleEnd, sourceCutPosition } from "../messages/recovery/mirror-cuts.js";
export { abortedAtPromotion, mirrorCredentials } from "../messages/recovery/mirrors.js";
export {
  LINK_KEY_BYTES_MAX,
  LINK_KEYS_MAX,
  LINK_LIFETIME_MS_DEFAULT,
  LINK_LIFETIME_MS_MAX,
  tokenRight,
} from "../messages/security/tokens.js";
export { encodePushHead, encodePushTail, PUSH_SILENCE_MS } from "../push.js";
export { cutBatch, withPayload } from "../record-batch/compacted-batch.js";
export { walkRecordHeaders } from "../record-batch/decode.js";
export { lacksRecords, markDeduplicated } from "../record-batch/gaps.js";
export { patchMaxTimestamp, patchProducerId } from "../record-batch/patch.js";
export { isPlaceholder, placeholderBatches } from "../record-batch/placeholder-batch.js";
export { readJobPriority } from "../record-batch/priority-reader.js";
export type { IdPlace, RecordIdCollector, VisitedRecord } from "../record-batch/record-check.js";
export {
  type EncodedHeaders,
  readIdMark,
  readJobToken,
  readRecordId,
  turnMarkIntoCopy,
} from "../record-batch/record-id-reader.js";
export {
  appendName,
  keyedRecordNames,
  nameKinds,
  type RecordNameCollector,
  recordNames,
  requestName,
} from "../record-batch/record-names.js";
export { untimelyText } from "../record-batch/untimely.js";
export { withMaxTimestamp } from "../record-batch/validate.js";
export {
  BROKER_SOFTWARE,
  CLIENT_SOFTWARE,
  isOutdatedPeer,
  OLDEST_PEER_RELEASE,
} from "../releases.js";
export { wholeOperation } from "../right-text.js";
export { usualLengths, variant } from "../schema.js";
export {
  type EnvelopeLabel,
  labelOf,
  RECURRENCE_LENGTH_MAX,
  type Recurrence,
  SCHEDULE_INTERVAL_MS_MIN,
  SKIPPED_PERIODS_MAX,
} from "../stored/envelope-label.js";
export { FIRST_FAILURE_PAGE, isFailurePage } from "../stored/failure-pages.js";
export { type FirstPass, firstPassOf, withFirstPass } from "../stored/first-pass.js";
export { countMove, progressAfterMove } from "../stored/moved-progress.js";
export { ifReadable, progressEpochOf } from "../stored/offset-progress.js";
export {
  DELAY_MS_MAX,
  decodeEnvelope,
  dueTimeOf,
  ENVELOPE_KEY_BYTES,
  type Envelope,
  encodeEnvelope,
  LASTING_PRODUCER_EPOCH,
  SCHEDULED_TOPIC,
} from "../stored/scheduled-record.js";
export {
  decodePiece,
  decodeReceipt,
  encodePieces,
  encodeReceipt,
  PIECE_BYTES,
  RECEIPT_INTERVAL_MS,
} from "../transfer.js";
export type { UndeliveredReason } from "../undelivered.js";
export { currentWaits } from "../waits/member-waits.js";
export { failingMsOf, type QueueActivity, queueWaits } from "../waits/queue-waits.js";
export {
  knownWaits,
  STUCK_AFTER_MS,
  type Verdict,
  verdictsOf,
  type Wait,
  type WaitReason,
} from "../waits/verdict.js";
export { BY_OFFSET_TIMESTAMP } from "./by-offset.js";
export { plainFetch } from "./plain-fetch.js";
export { resendAdvice } from "./resend-advice.js";
