/**
 * The kind of sender whose ids are deduplicated.
 * - `sdk` and `http` place a record without a key by its id, and report a duplicate.
 * - `kafka` places it anywhere, reports nothing, and may pass on the ids of other records.
 * - `broker` delivers a delayed record, whose sender was acknowledged long ago.
 */
export type IdSender = "sdk" | "http" | "kafka" | "broker";
