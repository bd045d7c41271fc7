/**
 * The seam between Millrace and the outside world: interfaces only, and the pure functions beside
 * them. Implementations: `@millrace/runtime/node`, `/browser`, and the package
 * `@millrace/simulation`.
 * @packageDocumentation
 */

import { defineDisposeSymbols } from "./dispose-symbols.js";

// Every other package loads this entry before its own classes.
defineDisposeSymbols();

export type { Clock, Timer, TimerOptions } from "./clock.js";
export {
  type CompressionCodec,
  type Compute,
  ComputeError,
  type ServerCompute,
} from "./compute.js";
export type { ClientCertificate, ConnectionSecurity } from "./connection-security.js";
export { type ConsoleLoggerOptions, createConsoleLogger } from "./console-logger.js";
export { crc32c } from "./crc32c.js";
export {
  type Diagnostics,
  type DiagnosticsChannel,
  silentDiagnostics,
} from "./diagnostics.js";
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
export { HttpBodyError, type HttpRequest, type HttpResponse } from "./http.js";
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
  type ListenLimits,
  type ListenOptions,
  type ListenTls,
  type Network,
  refusalOf,
  SUB_PROTOCOL,
  type TlsIdentity,
  type TlsTrust,
  type UpgradeRefusal,
} from "./network.js";
export {
  type ByteRange,
  type ObjectStore,
  ObjectStoreError,
  type ObjectStoreErrorCode,
  type OpenObjectStore,
  type StoredObject,
} from "./object-store.js";
export {
  type AbortControllerLike,
  type AbortSignalLike,
  createAbortController,
  createTextDecoder,
  createTextEncoder,
  type TextDecoderLike,
  type TextEncoderLike,
} from "./platform.js";
export { BufferPool, type BufferPoolOptions, type PooledBuffer } from "./pools/buffer-pool.js";
export { type Random, randomUuid } from "./random.js";
export type { ClientRuntime, ServerRuntime } from "./runtime.js";
export { afterInput } from "./timing/after-input.js";
