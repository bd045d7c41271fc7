// A user has one credential for each SCRAM mechanism, as in Kafka. Both lie in one stored entry, so
// a release that knows only SCRAM-SHA-256 drops the other one when it changes the password.

import type { PasswordVerifier } from "@millrace/controller";
import type { Verifier } from "./scram-exchange.js";
import { SCRAM_SHA_512_MECHANISM } from "./scram-hashes.js";

/** Returns the credential of a stored entry for one mechanism, if the entry has one. */
export function credentialFor(
  stored: PasswordVerifier | undefined,
  mechanism: string,
): Verifier | undefined {
  if (stored === undefined || mechanism === SCRAM_SHA_512_MECHANISM) {
    return stored?.sha512;
  }
  const { iterations, salt, serverKey, storedKey } = stored;
  return storedKey === "" ? undefined : { salt, iterations, storedKey, serverKey };
}

/** Returns the entry to store for these credentials, or null if there are none. */
export function storedCredentials(
  sha256: Verifier | undefined,
  sha512: Verifier | undefined,
): PasswordVerifier | null {
  if (sha512 === undefined) {
    return sha256 ?? null;
  }
  // No proof hashes to an empty key, in any release.
  return { ...(sha256 ?? { ...sha512, storedKey: "", serverKey: "" }), sha512 };
}
