/**
 * Names that only Millrace's own packages use. They may change in any release.
 * @packageDocumentation
 */
export { contextsOf, type InContext } from "../async-context.js";
export { Budget, type BudgetOverride, withBudgets } from "../budget.js";
export { kafkaFramingProblem } from "../codecs/kafka-framing.js";
export { joinSnappyStreams } from "../codecs/snappy.js";
export { splitPath } from "../files/split-path.js";
export { assertInvariant } from "../invariant.js";
export { isWindows } from "../platform.js";
export { YoungMap, YoungSet } from "../pools/young-collections.js";
export { type ClockWithJobs, type JobClock, jobClock } from "../timing/job-clock.js";
export { Mutex } from "../timing/mutex.js";
export { RETRY_PAUSE_MS, type RetryReport, retry, stallReport } from "../timing/retry.js";
export { sleepOn } from "../timing/sleep.js";
export { type Stall, StallMonitor, type Work, withStallMonitor } from "../timing/stall-monitor.js";
export { timeSlices } from "../timing/time-slices.js";
export { totalBytes } from "../total-bytes.js";
