/**
 * Names that only Millrace's own packages use. They may change in any release.
 * @packageDocumentation
 */
export type { RunningWork } from "../attempts/running-work.js";
export { stopReasons } from "../attempts/stop-reasons.js";
export { Supervisor } from "../attempts/supervisor.js";
export { TimeSlicer } from "../attempts/time-slicer.js";
export { confirmedEnds, whenReadable } from "../confirmed-ends.js";
export { prepareDrop, retryFailedJobs } from "../dead-letters/failed-jobs.js";
export { hasGeneratedId, jobIdOfLetter } from "../dead-letters/job-letters.js";
export { JobVerdicts } from "../dead-letters/job-verdicts.js";
export {
  lettersToSend,
  type PlannedLetters,
  replayLetters,
} from "../dead-letters/replay-letters.js";
export {
  describeReplay,
  planReplay,
  planReplayTo,
  type ReplayVerdict,
  replayOf,
} from "../dead-letters/replay-plan.js";
export { retryJob } from "../dead-letters/retry-job.js";
export { EventListeners, Listeners } from "../event-listeners.js";
export { firstRecords } from "../first-records.js";
export { ageHeadersOf } from "../job-age.js";
export { keyRule } from "../key-option.js";
export { LoopConsumer } from "../loop-consumer.js";
export { isTopicGone, topicDeletedError } from "../partitions/missing-topics.js";
export { deadLetter, letterStack } from "../processing/dead-letters.js";
export { fateOf } from "../processing/fate.js";
export {
  BACKOFF_MAX_MS,
  BACKOFF_MS,
  retryOption,
  retryTable,
} from "../processing/run-options.js";
export { createQueueGroup } from "../queue/create-queue-group.js";
export { failedRecords } from "../queue/failed-records.js";
export { jobIdOf } from "../queue/job-names.js";
export type { Job as HeldJob } from "../queue/queue-record.js";
export type { ResultKeeper } from "../queue/queue-run.js";
export { type Claim, claimOf } from "./claims.js";
export { onMissedTombstones, onPassedOffsets } from "./passed-offsets.js";
export { epochBefore } from "./read-epoch.js";
export { recordProbeOf } from "./record-probe.js";
