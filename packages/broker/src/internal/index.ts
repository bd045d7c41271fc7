/**
 * Names that only Millrace's own packages use. They may change in any release.
 * @packageDocumentation
 */
export { effectiveBrokerConfig } from "../broker-config.js";
export { loadMirrors } from "../features/mirrors.js";
export { verifierToKeep } from "../handlers/users.js";
