/**
 * Stream processing for Millrace: joins, windows and aggregates with durable state, exactly once.
 * @packageDocumentation
 */

// Applications and operators
export type { SessionOptions, StateOptions } from "./api/aggregations.js";
export type {
  JoinOptions,
  KeyByOptions,
  OutputTopic,
  ProcessOptions,
  SinkOptions,
  Synchronous,
} from "./api/operator-options.js";
export type { Stream, StreamTable, WindowedResults, WindowedStream } from "./api/stream.js";
export {
  type SourceOptions,
  type SourceTypes,
  Streams,
  type StreamsRunOptions,
  type TableSourceOptions,
} from "./api/streams.js";
export { type StreamsTester, type TestRecord, testStreams } from "./api/test-streams.js";
export type {
  KeyState,
  KeyTimer,
  OutputRecord,
  ProcessContext,
  Processor,
  TimerEvent,
} from "./operators/process.js";
export {
  type GraceOptions,
  hopping,
  type SessionWindows,
  session,
  type TimeWindows,
  type TumblingOptions,
  tumbling,
  type WindowResult,
} from "./operators/windows.js";
// Stores
export { type MemoryStoreOptions, memoryStore } from "./state/memory-store.js";
export {
  type DueEntries,
  type DueEntry,
  dueAtOf,
  type StateChanges,
  type StateStore,
  type StoreIdentity,
  type StorePosition,
  type StoreProvider,
} from "./state/store.js";
// Options and health
export type { StreamsOptions } from "./streams-options.js";
export type { OperatorFailure } from "./task/failures.js";
export type { Counters } from "./task/task.js";
export type { StreamRecord } from "./topology/graph.js";
export type { StreamsEvents } from "./worker/events.js";
export type { StreamsHealth, TaskHealth } from "./worker/health.js";
