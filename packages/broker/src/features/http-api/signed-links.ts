// Signed links let a client without headers, such as an EventSource, read one topic for a limited
// time. The key belongs to a token, so revoking the token ends all of its links.
//
//   link := token-id "." expiry-in-ms "." hex(HMAC-SHA-256(token's server key, topic and expiry))

import { fromBase64, isSame, textBytes } from "@millrace/client-core";
import { findToken, type Token } from "@millrace/controller";
import { MillraceError } from "@millrace/protocol";
import type { User } from "../../security/login.js";
import { invalid } from "./parameters.js";
import type { HttpApiBroker } from "./services.js";

export interface Link {
  /** The path and query, to which a reader adds its other parameters. */
  readonly path: string;
  readonly expiresAtMs: number;
}

const LINK = /^(mrt_[0-9a-f]{16})\.(\d{1,15})\.([0-9a-f]{64})$/;

function signature(
  { runtime }: HttpApiBroker,
  token: Token,
  topic: string,
  expiresAtMs: number,
): string {
  // SCRAM signs with the same key, but its messages begin with "n=".
  const message = textBytes(`link ${expiresAtMs} ${topic}`);
  const signed = runtime.compute.hmacSha256(fromBase64(token.verifier.serverKey), message);
  return Array.from(signed, (byte) => byte.toString(16).padStart(2, "0")).join("");
}

/** The link ends with its token at the latest. */
export function createLink(
  broker: HttpApiBroker,
  user: User | undefined,
  { lifetimeMs, topic }: { readonly topic: string; readonly lifetimeMs: number },
): Link {
  const token = user && findToken(broker.controller.image, user.loginName);
  if (token === undefined) {
    throw invalid(
      "a link is signed by a token: send one from `millrace tokens create` as a Bearer token",
    );
  }
  const expiresAtMs = Math.min(
    token.expiresAtMs,
    Math.floor(broker.runtime.clock.nowMs()) + lifetimeMs,
  );
  const link = `${token.tokenId}.${expiresAtMs}.${signature(broker, token, topic, expiresAtMs)}`;
  return { path: `/v1/topics/${topic}?link=${link}`, expiresAtMs };
}

/**
 * Returns the token's login, which the caller must use for reading this topic only.
 * @throws MillraceError `SASL_AUTHENTICATION_FAILED`
 */
export async function userOfLink(
  broker: HttpApiBroker,
  link: string,
  topic: string,
): Promise<User> {
  const { controller, freshMetadata, runtime } = broker;
  const [, tokenId = "", expiry, given = ""] = LINK.exec(link) ?? [];
  if (tokenId !== "" && findToken(controller.image, tokenId) === undefined) {
    await freshMetadata.whenCurrent();
  }
  const token = findToken(controller.image, tokenId);
  const expiresAtMs = Number(expiry);
  if (
    token === undefined ||
    !isSame(textBytes(given), textBytes(signature(broker, token, topic, expiresAtMs)))
  ) {
    throw refused("the link is malformed, is for another topic, or its token was revoked");
  }
  if (expiresAtMs <= runtime.clock.nowMs()) {
    throw refused("the link has expired");
  }
  const { owner, rights, verifier } = token;
  return { name: owner, loginName: tokenId, stored: verifier.storedKey, expiresAtMs, rights };
}

const refused = (reason: string): MillraceError =>
  new MillraceError("SASL_AUTHENTICATION_FAILED", `${reason}: create a new link`);
