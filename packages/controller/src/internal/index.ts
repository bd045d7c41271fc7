/**
 * Names that only Millrace's own packages use. They may change in any release.
 * @packageDocumentation
 */

export { readBarrier } from "../commands/read-barrier.js";
export { SCHEMAS_TOPIC } from "../image/metadata-topic.js";
