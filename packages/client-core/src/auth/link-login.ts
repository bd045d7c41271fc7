// Logging in with a signed link that names keys. The signature is the link's secret, and it never
// travels: the client sends the claims, and then signs the broker's challenge with the signature.

import { MillraceError } from "@millrace/protocol";
import type { Compute } from "@millrace/runtime";
import type { AuthenticationStep, UnknownPeer } from "../connection/connection-login.js";
import { textBytes } from "./scram.js";

export const LINK_MECHANISM = "SIGNED-LINK";

export const isKeyLink = (text: string): boolean =>
  /^mrt_[0-9a-f]{16}\.\d{1,15}\.[\w-]+\.[0-9a-f]{64}$/.test(text);

/** Splits a link at its last dot. */
export function splitLink(link: string): { claims: string; signature: string } {
  const dot = link.lastIndexOf(".");
  return { claims: link.slice(0, Math.max(0, dot)), signature: link.slice(dot + 1) };
}

export class LinkLogin {
  readonly #link: string;
  readonly #compute: Compute;

  constructor(link: string, compute: Compute) {
    this.#link = link;
    this.#compute = compute;
  }

  /**
   * As `ConnectionSettings.authenticate`.
   * @throws MillraceError `SASL_AUTHENTICATION_FAILED`, `UNSUPPORTED_SASL_MECHANISM`
   */
  async run(step: AuthenticationStep, { mechanisms }: UnknownPeer): Promise<undefined> {
    if (!mechanisms.includes(LINK_MECHANISM)) {
      throw new MillraceError(
        "UNSUPPORTED_SASL_MECHANISM",
        "the broker takes no login with a link on this connection",
      );
    }
    const { claims, signature } = splitLink(this.#link);
    const { authBytes: challenge } = await step(LINK_MECHANISM, textBytes(claims));
    await step(LINK_MECHANISM, await this.#compute.hmacSha256(textBytes(signature), challenge));
  }
}
