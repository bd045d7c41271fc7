/**
 * Names that only Millrace's own packages use. They may change in any release.
 * @packageDocumentation
 */
export { contextsOf, type InContext } from "../async-context.js";
export { kafkaFramingProblem } from "../codecs/kafka-framing.js";
export { joinSnappyStreams } from "../codecs/snappy.js";
export { assertInvariant } from "../invariant.js";
export { type ClockWithJobs, type JobClock, jobClock } from "../job-clock.js";
export { Mutex } from "../mutex.js";
export { isWindows } from "../platform.js";
export { RETRY_PAUSE_MS, type RetryReport, retry, stallReport } from "../retry.js";
export { sleepOn } from "../sleep.js";
export { splitPath } from "../split-path.js";
export { type Stall, StallMonitor, type Work, withStallMonitor } from "../stall-monitor.js";
export { timeSlices } from "../time-slices.js";
export { YoungMap, YoungSet } from "../young-collections.js";
