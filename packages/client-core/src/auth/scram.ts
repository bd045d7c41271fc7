// SCRAM-SHA-256 (RFC 5802, RFC 7677): how a client and a broker prove to each other that they know
// a password, or what was made of it, without sending either. Here are the keys, the texts of the
// messages, and the client's side; the broker's is its own.
//
//   client  -- n,,n=alice,r=NONCE ---------------------------->  broker
//           <------------------ r=NONCE+ITS,s=SALT,i=ITERATIONS --
//           -- c=biws,r=NONCE+ITS,p=PROOF ------------------->  knows the password
//           <------------------------------ v=SIGNATURE --------  knows it, too

import { MillraceError } from "@millrace/protocol";
import { type Compute, createTextDecoder, createTextEncoder, type Random } from "@millrace/runtime";
import type { AuthenticationStep, UnknownPeer } from "../connection/connection-login.js";

export const SCRAM_MECHANISM = "SCRAM-SHA-256";
/** RFC 7677, section 4. Fewer make a stolen verifier cheap to guess by. */
export const SCRAM_ITERATIONS_MIN = 4_096;
/** A hostile broker could ask for any number, and keep a client busy for ever. */
export const SCRAM_ITERATIONS_MAX = 1_000_000;
const NONCE_BYTES = 24;

export interface Credentials {
  readonly username: string;
  readonly password: string;
}

/** The salt and iteration count of a password. */
export interface Salting {
  readonly salt: Uint8Array;
  readonly iterations: number;
}

export interface ScramKeys {
  /** Only a holder of the password has it. */
  readonly clientKey: Uint8Array;
  /** Enough to check a client, and not to be one. */
  readonly storedKey: Uint8Array;
  readonly serverKey: Uint8Array;
}

const encoder = createTextEncoder();
const decoder = createTextDecoder();
export const textBytes = (text: string): Uint8Array => encoder.encode(text);

/**
 * Why a password cannot be used; undefined when it can. Kafka's clients encode other characters in
 * different ways.
 */
export const passwordProblem = (password: string): string | undefined =>
  /^[\x20-\x7e]{1,1000}$/.test(password)
    ? undefined
    : "a password has 1 to 1,000 characters: letters from a to z, digits, spaces and signs of ASCII";

/** RFC 5802, section 3. */
export async function scramKeys(
  compute: Compute,
  password: string,
  { iterations, salt }: Salting,
): Promise<ScramKeys> {
  const salted = await compute.pbkdf2Sha256(textBytes(password), salt, iterations);
  const clientKey = await compute.hmacSha256(salted, textBytes("Client Key"));
  const storedKey = await compute.sha256(clientKey);
  const serverKey = await compute.hmacSha256(salted, textBytes("Server Key"));
  return { clientKey, storedKey, serverKey };
}

/** One byte sequence laid over another of the same length. */
export const xor = (one: Uint8Array, other: Uint8Array): Uint8Array =>
  one.map((byte, index) => byte ^ (other[index] ?? 0));

/** Takes as long for any difference: the time must not tell how much of a guess was right. */
export function isSame(one: Uint8Array, other: Uint8Array): boolean {
  let difference = one.length ^ other.length;
  for (let index = 0; index < one.length; index++) {
    difference |= (one[index] ?? 0) ^ (other[index] ?? 0);
  }
  return difference === 0;
}

interface Base64 {
  btoa(binary: string): string;
  atob(text: string): string;
}
const { atob, btoa } = globalThis as unknown as Base64;

export const toBase64 = (bytes: Uint8Array): string => btoa(String.fromCharCode(...bytes));

/** @throws Error when it is none */
export const fromBase64 = (text: string): Uint8Array =>
  Uint8Array.from(atob(text), (character) => character.charCodeAt(0));

/** The client's side, for all connections of one client: the costly part is done once. */
export class ScramLogin {
  readonly #credentials: Credentials;
  readonly #runtime: { readonly compute: Compute; readonly random: Random };
  /** The keys for the salt and the count that the broker named last. */
  #derived: { readonly from: string; readonly keys: Promise<ScramKeys> } | undefined;

  constructor(
    credentials: Credentials,
    runtime: { readonly compute: Compute; readonly random: Random },
  ) {
    this.#credentials = credentials;
    this.#runtime = runtime;
  }

  /**
   * As `ConnectionSettings.authenticate`.
   * @throws MillraceError `SASL_AUTHENTICATION_FAILED`, also when the other side does not know the
   *   password
   */
  async run(step: AuthenticationStep, { mechanisms }: UnknownPeer): Promise<undefined> {
    if (!mechanisms.includes(SCRAM_MECHANISM)) {
      throw new MillraceError(
        "UNSUPPORTED_SASL_MECHANISM",
        `the broker offers ${mechanisms.join(", ") || "no way to log in"}, not ${SCRAM_MECHANISM}`,
      );
    }
    const { compute, random } = this.#runtime;
    const ask = async (text: string): Promise<string> =>
      decoder.decode((await step(SCRAM_MECHANISM, textBytes(text))).authBytes);
    const nonce = toBase64(random.fill(new Uint8Array(NONCE_BYTES)));
    const { username } = this.#credentials;
    const first = `n=${username.replaceAll("=", "=3D").replaceAll(",", "=2C")},r=${nonce}`;
    const challenge = await ask(`n,,${first}`);
    const { from, rest } = parseChallenge(challenge, nonce);
    const { clientKey, serverKey, storedKey } = await this.#keys(from);
    const last = `c=biws,r=${rest}`;
    const all = textBytes(`${first},${challenge},${last}`);
    const proof = xor(clientKey, await compute.hmacSha256(storedKey, all));
    const answer = await ask(`${last},p=${toBase64(proof)}`);
    const signature = /^v=([A-Za-z0-9+/]+=*)/.exec(answer)?.[1] ?? "";
    if (!isSame(fromBase64(signature), await compute.hmacSha256(serverKey, all))) {
      throw failed("the other side does not know the password: it is not the broker that it seems");
    }
  }

  #keys({ iterations, salt }: Challenge["from"]): Promise<ScramKeys> {
    const from = `${salt} ${iterations}`;
    if (this.#derived?.from !== from) {
      const salting = { salt: fromBase64(salt), iterations };
      const keys = scramKeys(this.#runtime.compute, this.#credentials.password, salting);
      this.#derived = { from, keys };
    }
    return this.#derived.keys;
  }
}

interface Challenge {
  /** The salt as it was sent. */
  readonly from: { readonly salt: string; readonly iterations: number };
  /** Both sides' nonces. */
  readonly rest: string;
}

function parseChallenge(text: string, nonce: string): Challenge {
  const match = /^r=([\x21-\x2b\x2d-\x7e]+),s=([A-Za-z0-9+/]{4,1000}={0,2}),i=([1-9]\d{0,9})/.exec(
    text,
  );
  const [, rest = "", salt = "", count = ""] = match ?? [];
  if (!rest.startsWith(nonce) || rest.length === nonce.length) {
    throw failed("the broker's response does not belong to this login");
  }
  const iterations = Number(count);
  if (iterations < SCRAM_ITERATIONS_MIN || iterations > SCRAM_ITERATIONS_MAX) {
    throw failed(
      `the broker asks for ${iterations} iterations; from ${SCRAM_ITERATIONS_MIN} to ${SCRAM_ITERATIONS_MAX} are sound`,
    );
  }
  return { from: { salt, iterations }, rest };
}

const failed = (message: string): MillraceError =>
  new MillraceError("SASL_AUTHENTICATION_FAILED", message);
