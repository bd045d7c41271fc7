/**
 * Millrace for applications in browsers and workers: producers, consumers, admin. The same names as
 * `index.ts`.
 * @packageDocumentation
 */

// First of all: the classes below use the symbol that this defines.
import "./async-dispose.js";

export { Millrace } from "./browser-millrace.js";
// biome-ignore lint/performance/noReExportAll: both entries have this one list of names
export * from "./shared-exports.js";
