/**
 * Names that only Millrace's own packages use. They may change in any release.
 * @packageDocumentation
 */

export { type CborX, createCborX } from "../cbor/cbor-x.js";
export { tokenRight } from "../messages/tokens.js";
export { withMaxTimestamp } from "../record-batch/validate.js";
export { variant } from "../schema.js";
