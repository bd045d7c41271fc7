/**
 * Names that only Millrace's own packages use. They may change in any release.
 * Every command of the CLI loads this entry, so it imports no other package of Millrace.
 * @packageDocumentation
 */

export { flagScopes } from "../settings/flag-scopes.js";
export { rememberOwner } from "./directory-owner.js";
export { hideFromGit } from "./git-ignore.js";
export { onHangUp } from "./hang-up.js";
export { parseJsonText, type Warn } from "./json-text.js";
export { type KeepRunningOptions, keepRunning } from "./keep-running.js";
export { claimProcess } from "./own-process.js";
export { onStopRequest, stopChild } from "./stop-child.js";
export {
  cleanEnvironment,
  cleanPassword,
  type DecodeOptions,
  decodeText,
  readTextFile,
  readTextFileSync,
  TextError,
} from "./text.js";
