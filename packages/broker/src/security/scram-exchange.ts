// The broker's side of SCRAM (RFC 5802, RFC 7677) on one connection.
// `client-core/src/auth/scram.ts` has the picture. It takes the same steps and as long for users
// that do not exist.

import {
  fromBase64,
  isSame,
  SCRAM_MECHANISM,
  textBytes,
  toBase64,
  xor,
} from "@millrace/client-core";
import { MillraceError } from "@millrace/protocol";
import { createTextDecoder, type ServerCompute } from "@millrace/runtime";
import { scramHash } from "./scram-hashes.js";

/** The stored verifier of a password. All in base64. */
export interface Verifier {
  readonly salt: string;
  readonly iterations: number;
  readonly storedKey: string;
  readonly serverKey: string;
}

export interface ScramExchangeOptions {
  readonly compute: ServerCompute;
  /** Default: SCRAM-SHA-256. */
  readonly mechanism?: string;
  /** Printable, no comma. */
  readonly nonce: string;
  /** An unknown user gets a constant made-up verifier, so that the challenge does not reveal it. */
  readonly verifierOf: (username: string) => Verifier;
}

export interface FirstMessage {
  readonly username: string;
  readonly challenge: Uint8Array;
}

/**
 * No channel binding; no other identity than the user's own (CVE-2017-12610); no mandatory
 * extension.
 */
const firstShape =
  /^([ny],(?:a=([^,]*))?,)(n=((?:[^,=]|=2C|=3D)+),r=([\x21-\x2b\x2d-\x7e]{8,256})(?:,[a-zA-Z]=[^,]*)*)$/;
const finalShape =
  /^(c=([A-Za-z0-9+/=]+),r=([\x21-\x2b\x2d-\x7e]+)(?:,[a-zA-Z]=[^,]*)*),p=([A-Za-z0-9+/=]+)$/;
const decoder = createTextDecoder();

export class ScramExchange {
  readonly #options: ScramExchangeOptions;
  #header = "";
  #clientNonce = "";
  #nonce = "";
  #transcript = "";
  #username = "";

  constructor(options: ScramExchangeOptions) {
    this.#options = options;
  }

  /** @throws MillraceError `SASL_AUTHENTICATION_FAILED` when it is malformed */
  first(message: Uint8Array): FirstMessage {
    const match = firstShape.exec(decoder.decode(message));
    const [, header = "", otherName = "", bare = "", name = "", nonce = ""] = match ?? [];
    const username = name.replaceAll("=2C", ",").replaceAll("=3D", "=");
    if (match === null || (otherName !== "" && otherName !== name)) {
      throw malformed();
    }
    const verifier = this.#options.verifierOf(username);
    this.#username = username;
    this.#header = toBase64(textBytes(header));
    this.#clientNonce = nonce;
    this.#nonce = nonce + this.#options.nonce;
    const challenge = `r=${this.#nonce},s=${verifier.salt},i=${verifier.iterations}`;
    this.#transcript = `${bare},${challenge}`;
    return { username, challenge: textBytes(challenge) };
  }

  /**
   * The broker's own proof; undefined: the client does not know the password that holds now.
   * @throws MillraceError `SASL_AUTHENTICATION_FAILED` when it is malformed, or of another login
   */
  last(message: Uint8Array): Uint8Array | undefined {
    const match = finalShape.exec(decoder.decode(message));
    const [, bare = "", header = "", nonce = "", proofText = ""] = match ?? [];
    if (match !== null && nonce === this.#clientNonce + this.#nonce) {
      throw new MillraceError(
        "SASL_AUTHENTICATION_FAILED",
        "the client repeats its SCRAM nonce, as librdkafka does before 2.6.1: upgrade it, or use PLAIN inside TLS",
      );
    }
    // CVE-2024-56128: a nonce that is not compared lets a login be repeated.
    if (match === null || nonce !== this.#nonce || header !== this.#header) {
      throw malformed();
    }
    const { compute, mechanism = SCRAM_MECHANISM, verifierOf } = this.#options;
    const hash = scramHash(mechanism, compute);
    // Looked up again: the password may have changed since the challenge.
    const verifier = verifierOf(this.#username);
    const storedKey = fromBase64(verifier.storedKey);
    const serverKey = fromBase64(verifier.serverKey);
    const all = textBytes(`${this.#transcript},${bare}`);
    const clientKey = xor(hash.hmac(storedKey, all), proofOf(proofText, hash.sizeBytes));
    const signature = hash.hmac(serverKey, all);
    return isSame(hash.digest(clientKey), storedKey)
      ? textBytes(`v=${toBase64(signature)}`)
      : undefined;
  }
}

function proofOf(text: string, sizeBytes: number): Uint8Array {
  let proof = new Uint8Array(0);
  try {
    proof = fromBase64(text) as typeof proof;
  } catch {
    throw malformed();
  }
  if (proof.length !== sizeBytes) {
    throw malformed();
  }
  return proof;
}

const malformed = (): MillraceError =>
  new MillraceError("SASL_AUTHENTICATION_FAILED", "malformed or unexpected SCRAM message");
