/**
 * A transport for NestJS' microservices. Its records have the form of NestJS' Kafka transport, so
 * services can move one by one.
 * @packageDocumentation
 */
export { MillraceClientProxy, type MillraceClientProxyOptions } from "./client-proxy.js";
export { MillraceContext, type ParsedMessage } from "./context.js";
export { MillraceTransport, type MillraceTransportOptions } from "./transport.js";
