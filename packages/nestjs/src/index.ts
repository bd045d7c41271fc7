/**
 * Millrace for NestJS: the module, the decorators of handlers, and the health indicator.
 * @packageDocumentation
 */

export { clientToken, healthToken, InjectClient, UseClient } from "./clients.js";
export type { ClientOptions } from "./create-client.js";
export {
  GroupHandler,
  type GroupHandlerOptions,
  type JobMethodDecorator,
  OnWorker,
  QueueHandler,
  type QueueHandlerOptions,
} from "./decorators.js";
export type { HandlerStart } from "./lifetime.js";
export { type HealthOptions, type HealthResult, MillraceHealth } from "./millrace-health.js";
export {
  MillraceModule,
  type MillraceModuleAsyncOptions,
  type MillraceModuleOptions,
} from "./millrace-module.js";
