// Logging in with the token of an identity provider: SASL's OAUTHBEARER (RFC 7628). The token
// itself travels, so it is sent only where others cannot read it.

import { MillraceError } from "@millrace/protocol";
import type { AuthenticationStep, UnknownPeer } from "../connection/connection-login.js";
import { textBytes } from "./scram.js";

export const BEARER_MECHANISM = "OAUTHBEARER";

/** Three parts in base64url (RFC 7519). The broker finds out whether they mean anything. */
export const isJwt = (text: string): boolean => /^[\w-]+\.[\w-]+\.[\w-]+$/.test(text);

export class BearerLogin {
  readonly #token: string;

  constructor(token: string) {
    this.#token = token;
  }

  /**
   * As `ConnectionSettings.authenticate`.
   * @throws MillraceError `SASL_AUTHENTICATION_FAILED`, `UNSUPPORTED_SASL_MECHANISM`
   */
  async run(step: AuthenticationStep, { isPrivate, mechanisms }: UnknownPeer): Promise<undefined> {
    if (!isPrivate) {
      throw new MillraceError(
        "UNSUPPORTED_SASL_MECHANISM",
        "the token would travel unencrypted: write wss:// instead of ws://",
      );
    }
    if (!mechanisms.includes(BEARER_MECHANISM)) {
      throw new MillraceError(
        "UNSUPPORTED_SASL_MECHANISM",
        "the broker takes no tokens of an identity provider on this connection: it needs --oidc-issuer and --oidc-audience, and a proxy on another machine must reach it over TLS",
      );
    }
    await step(BEARER_MECHANISM, textBytes(`n,,\x01auth=Bearer ${this.#token}\x01\x01`));
  }
}
