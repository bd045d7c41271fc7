/**
 * Names that only Millrace's own packages use. They may change in any release.
 * @packageDocumentation
 */

export { contextsOf, type InContext } from "../async-context.js";
export { Budget, type BudgetOverride, withBudgets } from "../budget.js";
export { joined, totalBytes } from "../chunks.js";
export { kafkaFramingProblem } from "../codecs/kafka-framing.js";
export { joinSnappyStreams } from "../codecs/snappy.js";
export { decodeUtf8 } from "../decode-utf8.js";
export { defineDisposeSymbols } from "../dispose-symbols.js";
export { splitPath } from "../files/split-path.js";
export { assertInvariant } from "../invariant.js";
export { isWindows } from "../platform.js";
export { YoungMap, YoungSet } from "../pools/young-collections.js";
export {
  type CheckedClock,
  deletionTime,
  describeSkew,
  machineTime,
  steadyTime,
} from "../timing/checked-clock.js";
export { type ClockWithJobs, type JobClock, jobClock } from "../timing/job-clock.js";
export { Mutex } from "../timing/mutex.js";
export { RETRY_PAUSE_MS, type RetryReport, retry, stallReport } from "../timing/retry.js";
export { SharedRun } from "../timing/shared-run.js";
export { sleepOn } from "../timing/sleep.js";
export {
  CERTIFICATE_RENEWAL,
  type Stall,
  StallMonitor,
  type Work,
  withStallMonitor,
} from "../timing/stall-monitor.js";
export { inSlices, timeSlices, yieldToEventLoop } from "../timing/time-slices.js";
export { raceTimeout, settlesWithin } from "../timing/timeouts.js";
export { counted } from "../util/counted.js";
export { firstIndexWhere } from "../util/first-index.js";
export { groupBy } from "../util/group-by.js";
