/**
 * Names that only Millrace's own packages use. They may change in any release.
 * @packageDocumentation
 */

export { type CborX, createCborX } from "../cbor/cbor-x.js";
export { provesNotAppended } from "../definite-errors.js";
export { joined } from "../joined.js";
export { GROUP_ID_LENGTH_MAX } from "../messages/groups.js";
export { abortedAtPromotion, mirrorCredentials } from "../messages/mirrors.js";
export { type ForwardedUser, forwardedUser } from "../messages/nodes.js";
export { withMaxTimestamp } from "../record-batch/validate.js";
export { usualLengths, variant } from "../schema.js";
