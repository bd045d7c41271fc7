/**
 * Millrace for applications on Node.js: producers, consumers, admin. Browsers get `browser.ts`,
 * with the same names.
 * @packageDocumentation
 */

export { Millrace } from "./node-millrace.js";
// biome-ignore lint/performance/noReExportAll: both entries have this one list of names
export * from "./shared-exports.js";
