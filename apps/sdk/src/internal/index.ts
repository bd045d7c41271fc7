/**
 * Names that only Millrace's own packages use. They may change in any release.
 * @packageDocumentation
 */
export { Client } from "../client.js";
export { serdeLike, toSerde } from "../typed/serde.js";
