/**
 * The Millrace broker as a program, and as a function: `startServer` on Node.js, `startNode` on any
 * runtime.
 * @packageDocumentation
 */
export {
  addServerOptions,
  readServerSettings,
  type ServerFlags,
  serverFlags,
} from "./command-line.js";
export {
  type ServerExitCode,
  StorageFailedError,
  serverExitCodeOf,
  serverExitCodes,
} from "./exit-codes.js";
export { type FirstUser, leaveFirstUser } from "./first-user.js";
export { refuseUnknown } from "./known-options.js";
export { type Node, type StartNodeOptions, startNode } from "./node.js";
export type { NodeConfig } from "./node-config.js";
export { type OwnAuthority, type OwnAuthorityOptions, ownAuthority } from "./own-authority.js";
export { createPinoLogger, type PinoLoggerOptions } from "./pino-logger.js";
export { type RunServerOptions, runServer } from "./run-server.js";
export { startServer } from "./server.js";
export {
  type LogLevelName,
  type ServerOption,
  type ServerOptionKind,
  type ServerSettings,
  serverOptions,
} from "./server-options.js";
export { mergeSettings, type SettingsSources } from "./server-settings.js";
export { type RunningServer, type ServerOptions, serverDefaults } from "./server-types.js";
export { softwareVersion } from "./software-version.js";
export { parseTopicSpecs, parseTopicsFile, type TopicSpec } from "./topics-file.js";
