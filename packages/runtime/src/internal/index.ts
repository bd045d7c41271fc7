/**
 * Names that only Millrace's own packages use. They may change in any release.
 * @packageDocumentation
 */
export { type Stall, StallMonitor, type Work, withStallMonitor } from "../stall-monitor.js";
