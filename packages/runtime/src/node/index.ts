/**
 * The seam on Node: `createNodeRuntime()` and its parts.
 * @packageDocumentation
 */

export { bootstrapFromEnvironment } from "./environment.js";
export { nodeFileSystem } from "./files/node-file-system.js";
export { asStartUp } from "./files/start-up-calls.js";
export { nodeNetwork } from "./network/node-network.js";
export { nodeClock } from "./node-clock.js";
export { nodeCompute } from "./node-compute.js";
export { nodeDiagnostics } from "./node-diagnostics.js";
export { createNodeRandom } from "./node-random.js";
export { createNodeRuntime, createStderrLogger, type NodeRuntimeOptions } from "./node-runtime.js";
export {
  type CertificateAndKey,
  type CertificateOptions,
  createCertificate,
} from "./tls/certificates.js";
export { assertUsable, connectTls } from "./tls/tls-socket.js";
export type { TlsDialOptions, TlsTrust } from "./tls/tls-trust.js";
