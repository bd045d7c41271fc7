// Asks a program for the TLS settings of one connection, so that a renewed certificate needs no new client.

import { toError } from "../../errors.js";
import { DialError, type DialOptions, type TlsTrust } from "../../network.js";
import { clearTimeout, setTimeout } from "../real-time.js";
import { assertUsable } from "./tls-dial.js";

/**
 * @throws DialError with a code that is retried, because a renewal may have written only one of the
 *   certificate and its key so far
 */
export function currentTrust(
  read: () => TlsTrust | Promise<TlsTrust>,
  { connectTimeoutMs, signal }: DialOptions,
): Promise<TlsTrust> {
  const load = async (): Promise<TlsTrust> => {
    const trust = await read();
    assertUsable(trust);
    return trust;
  };
  return new Promise((resolve, reject) => {
    const end = (): void => {
      clearTimeout(timeout);
      signal?.removeEventListener("abort", onAbort);
    };
    const fail = (code: DialError["code"], cause: unknown): void => {
      end();
      reject(new DialError(code, `the function of tls: ${toError(cause).message}`, { cause }));
    };
    const onAbort = (): void => fail("ABORTED", signal?.reason);
    const timeout = setTimeout(
      () => fail("UNREACHABLE", new Error(`no result within ${connectTimeoutMs} ms`)),
      connectTimeoutMs,
    );
    signal?.addEventListener("abort", onAbort);
    load().then(
      (trust) => {
        end();
        resolve(trust);
      },
      (error: unknown) => fail("UNREACHABLE", error),
    );
  });
}
