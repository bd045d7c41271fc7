/**
 * The Millrace broker as a program, and as a function: `startServer` on Node.js, `startNode` on any
 * runtime.
 * @packageDocumentation
 */

export {
  type ServerExitCode,
  StorageFailedError,
  serverExitCodeOf,
  serverExitCodes,
} from "./exit-codes.js";
export { createPinoLogger, type PinoLoggerOptions } from "./monitoring/pino-logger.js";
export { type Node, type StartNodeOptions, startNode } from "./node.js";
export type { NodeConfig } from "./node-config.js";
export { type RunServerOptions, runServer } from "./run-server.js";
export { type FirstUser, leaveFirstUser } from "./security/first-user.js";
export {
  type OwnAuthority,
  type OwnAuthorityOptions,
  ownAuthority,
} from "./security/own-authority.js";
export { startServer } from "./server.js";
export { type RunningServer, type ServerOptions, serverDefaults } from "./server-types.js";
export {
  addServerOptions,
  readServerSettings,
  type ServerFlags,
  serverFlags,
} from "./settings/command-line.js";
export { refuseUnknown } from "./settings/known-options.js";
export {
  type LogLevelName,
  type ServerOption,
  type ServerOptionKind,
  type ServerSettings,
  serverOptions,
} from "./settings/server-options.js";
export { mergeSettings, type SettingsSources } from "./settings/server-settings.js";
export { parseTopicSpecs, parseTopicsFile, type TopicSpec } from "./settings/topics-file.js";
export { softwareVersion } from "./software-version.js";
