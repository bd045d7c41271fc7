/**
 * The seam between Millrace and the outside world: interfaces only, and the pure functions beside
 * them. Implementations: `@millrace/runtime/node`, `/browser`, and the package
 * `@millrace/simulation`.
 * @packageDocumentation
 */

import { defineDisposeSymbols } from "./dispose-symbols.js";

// Every other package loads this entry before its own classes.
defineDisposeSymbols();

export { contextsOf, type InContext } from "./async-context.js";
export { Budget, withBudgets } from "./budget.js";
export { joined, totalBytes } from "./chunks.js";
export type { Clock, Timer, TimerOptions } from "./clock.js";
export { kafkaFramingProblem } from "./codecs/kafka-framing.js";
export { joinSnappyStreams } from "./codecs/snappy.js";
export {
  type CompressionCodec,
  type Compute,
  ComputeError,
  type ServerCompute,
} from "./compute.js";
export type { ClientCertificate, ConnectionSecurity } from "./connection-security.js";
export { createConsoleLogger } from "./console-logger.js";
export { crc32c } from "./crc32c.js";
export { decodeUtf8 } from "./decode-utf8.js";
export { type Diagnostics, type DiagnosticsChannel, silentDiagnostics } from "./diagnostics.js";
export { defineDisposeSymbols } from "./dispose-symbols.js";
export { encodeUtf8 } from "./encode-utf8.js";
export {
  type DirectoryEntry,
  type DirectoryLock,
  FileError,
  type FileErrorCode,
  type FileHandle,
  type FileStatus,
  type FileSystem,
  joinPath,
  type OpenMode,
} from "./file-system.js";
export { splitPath } from "./files/split-path.js";
export { HttpBodyError, type HttpRequest, type HttpResponse } from "./http.js";
export { assertInvariant } from "./invariant.js";
export { type LogFields, type Logger, type LogLevel, printable, silentLogger } from "./logger.js";
export {
  type AcceptedConnection,
  type CloseReason,
  type Connection,
  type ConnectionEvents,
  DialError,
  type DialOptions,
  ListenError,
  type Listener,
  type ListeningNetwork,
  type ListenOptions,
  type ListenTls,
  type Network,
  PROBE_SOCKETS,
  refusalOf,
  SUB_PROTOCOL,
  type TlsIdentity,
  type UpgradeRefusal,
} from "./network.js";
export {
  type ByteRange,
  type ObjectStore,
  ObjectStoreError,
  type OpenObjectStore,
  type StoredObject,
} from "./object-store.js";
export {
  type AbortControllerLike,
  type AbortSignalLike,
  type ContextVariable,
  createAbortController,
  createContextVariable,
  createTextDecoder,
  createTextEncoder,
  isWindows,
} from "./platform.js";
export { BufferPool, type PooledBuffer } from "./pools/buffer-pool.js";
export { YoungMap, YoungSet } from "./pools/young-collections.js";
export { type Random, randomUuid } from "./random.js";
export type { ClientRuntime, ServerRuntime } from "./runtime.js";
export { afterInput } from "./timing/after-input.js";
export { atMostEvery, type IsDue } from "./timing/at-most-every.js";
export {
  type CheckedClock,
  deletionTime,
  describeSkew,
  machineTime,
  steadyTime,
} from "./timing/checked-clock.js";
export { type ClockWithJobs, type JobClock, jobClock } from "./timing/job-clock.js";
export { Mutex } from "./timing/mutex.js";
export { RETRY_PAUSE_MS, type RetryReport, retry, stallReport } from "./timing/retry.js";
export { SharedRun } from "./timing/shared-run.js";
export { sleepOn } from "./timing/sleep.js";
export {
  CERTIFICATE_RENEWAL,
  type Stall,
  StallMonitor,
  type Work,
  withStallMonitor,
} from "./timing/stall-monitor.js";
export { inSlices, timeSlices, yieldToEventLoop } from "./timing/time-slices.js";
export { raceTimeout, settlesWithin } from "./timing/timeouts.js";
export { counted } from "./util/counted.js";
export { firstIndexWhere } from "./util/first-index.js";
