/**
 * For tests of state machines: a log that refuses, takes back, commits late and changes its leader,
 * and a clock that moves on request.
 * @packageDocumentation
 */
export { ModelClock } from "./model-clock.js";
export { ModelLog } from "./model-log.js";
export { createModelRuntime, type ModelRuntime } from "./model-runtime.js";
