/**
 * Names that only Millrace's own packages use. They may change in any release.
 * @packageDocumentation
 */
export { describeCauses, describeError } from "../error-text.js";
export { LASTING_MS, logRetry, type RetriedWork } from "../retry-log.js";
export { checkUnknown, nearMissOf, type Warn, warnerOf } from "../unknown-options.js";
