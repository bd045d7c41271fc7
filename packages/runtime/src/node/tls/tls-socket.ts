// TLS for what speaks no WebSocket: the doctor of the command line.

import { assertUsable as assert, connectTls as connect } from "./tls-dial.js";
import type { TlsDialOptions, TlsTrust } from "./tls-trust.js";

/** @throws Error when a text is no PEM, or the key is another certificate's */
export const assertUsable: (trust: TlsTrust) => void = assert;

/**
 * Connects as the clients do. A certificate that is not accepted destroys the socket with an error
 * before anything is read from it.
 * @returns a `TLSSocket` of `node:tls`. It is declared as an object, because not all who import
 *   this package have Node's types.
 */
export const connectTls = (options: TlsDialOptions): object => connect(options);
