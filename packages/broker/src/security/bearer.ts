// Logging in with the token of an identity provider: SASL's OAUTHBEARER (RFC 7628), in both
// protocols. The token itself travels, so it may do so only where others cannot read it. The token
// verifier is injected into the broker.

import { MillraceError } from "@millrace/protocol";
import { createTextDecoder } from "@millrace/runtime";

/** The identity that a provider asserts, and its expiry. */
export interface Identity {
  readonly name: string;
  /** By the wall clock. */
  readonly expiresAtMs: number;
}

export interface TokenChecker {
  /**
   * @throws MillraceError `SASL_AUTHENTICATION_FAILED` for a bad token, `BROKER_NOT_AVAILABLE` when
   *   that cannot be told now
   */
  check(token: string): Promise<Identity>;
}

/** Names from outside: nothing that stands for something else in ACLs, logs or SASL. */
export const isPrincipalName = (name: string): boolean =>
  /^[\x21-\x7e]{1,249}$/.test(name) && !/[*,=]/.test(name) && name !== "ANONYMOUS";

const decoder = createTextDecoder();

export interface BearerMessage {
  readonly token: string;
  /** The identity that the client wants to act for; empty for its own. */
  readonly authorizationId: string;
}

/** @throws MillraceError `SASL_AUTHENTICATION_FAILED` */
export function readBearerMessage(message: Uint8Array): BearerMessage {
  const [header = "", ...rest] = decoder.decode(message).split("\x01");
  const [, authorizationId = ""] = /^n,(?:a=([^,]+))?,$/.exec(header) ?? [];
  const pairs = rest.slice(0, -2);
  const tokens = pairs.filter((pair) => /^auth=/i.test(pair));
  const [, token] = /^auth=Bearer +([\w.~+/-]+=*)$/i.exec(tokens[0] ?? "") ?? [];
  const isWhole = rest.length > 2 && rest.at(-1) === "" && rest.at(-2) === "";
  const isFine = pairs.every((pair) => /^[A-Za-z]+=[\x20-\x7e\t\r\n]*$/.test(pair));
  if (!/^n,(a=[^,]+)?,$/.test(header) || !isWhole || !isFine || tokens.length !== 1 || !token) {
    throw new MillraceError(
      "SASL_AUTHENTICATION_FAILED",
      "malformed OAUTHBEARER message, or one without a token",
    );
  }
  return { token, authorizationId };
}
