/**
 * Runs replicated state machines over a log: commands in, records committed, answers out. Pure: no
 * I/O, no clock and no randomness of its own.
 * @packageDocumentation
 */

export type { ShardRuntime } from "./pipeline.js";
export { replay, type StoredRecord, storedRecords } from "./replay.js";
export type {
  ReplicatedLog,
  ReplicatedLogEvents,
  ShardAppendOptions,
  ShardAppendOutcome,
} from "./replicated-log.js";
export { type Coordinator, Shard } from "./shard.js";
export type {
  Decision,
  Effects,
  Moment,
  RecordCodec,
  RecordPosition as Place,
  StateMachine,
  TimerChange,
} from "./state-machine.js";
export { Store, StoreMap } from "./store.js";
export type { Companion } from "./task.js";
