// Derives what a broker stores of a new password, for both SCRAM mechanisms (RFC 5802, section 3).

import type { Compute, Random } from "@millrace/runtime";
import { type Salting, scramKeys, textBytes } from "../auth/scram.js";

/** A login costs a client some milliseconds, and each guess at a stolen verifier the same. */
const ITERATIONS = 10_000;
const SALT_BYTES = 16;

interface Verifier extends Salting {
  readonly storedKey: Uint8Array;
  readonly serverKey: Uint8Array;
}

/** The keys that check a password without revealing it. */
export interface PasswordKeys {
  /** For SCRAM-SHA-256. */
  readonly verifier: Verifier;
  /** For SCRAM-SHA-512. Undefined if the runtime lacks SHA-512. */
  readonly sha512: Verifier | undefined;
}

/**
 * Returns the keys of a password. Each mechanism gets a salt of its own, as the broker's made-up
 * challenges for unknown users do: equal salts would reveal that the user exists.
 */
export async function passwordKeys(
  { compute, random }: { readonly compute: Compute; readonly random: Random },
  password: string,
): Promise<PasswordKeys> {
  const newSalting = (): Salting => ({
    salt: random.fill(new Uint8Array(SALT_BYTES)),
    iterations: ITERATIONS,
  });
  const salting = newSalting();
  const { serverKey, storedKey } = await scramKeys(compute, password, salting);
  return {
    verifier: { ...salting, serverKey, storedKey },
    sha512: compute.sha512 && (await sha512Verifier(compute.sha512, password, newSalting())),
  };
}

async function sha512Verifier(
  hash: NonNullable<Compute["sha512"]>,
  password: string,
  { iterations, salt }: Salting,
): Promise<Verifier> {
  const salted = await hash.pbkdf2(textBytes(password), salt, iterations);
  return {
    salt,
    iterations,
    storedKey: await hash.digest(await hash.hmac(salted, textBytes("Client Key"))),
    serverKey: await hash.hmac(salted, textBytes("Server Key")),
  };
}
