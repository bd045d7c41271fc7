// Logins over HTTP: a client certificate, Basic (RFC 7617) and Bearer (RFC 6750). A secret is
// accepted only over TLS or loopback.

import { fromBase64, textBytes } from "@millrace/client-core";
import { MillraceError, parseToken } from "@millrace/protocol";
import type { HttpRequest } from "@millrace/runtime";
import type { User } from "../security/login.js";
import type { Logins, Visitor } from "../security/logins.js";

const COLON = 0x3a;

/** Addresses in 127.0.0.0/8, and ::1, never leave the machine. */
const isConfidential = ({ isEncrypted, remoteAddress }: HttpRequest): boolean =>
  isEncrypted === true || remoteAddress === "::1" || /^(::ffff:)?127\./.test(remoteAddress);

/** Returns the error for a request that needs a login. It asks for no password in plain text. */
export const loginRequired = (request: HttpRequest): MillraceError =>
  isConfidential(request)
    ? new MillraceError(
        "SASL_AUTHENTICATION_FAILED",
        "this request requires a login: send a user name and a password by Basic authentication, or a Bearer token",
      )
    : new MillraceError(
        "CLUSTER_AUTHORIZATION_FAILED",
        "this request requires a login, which the broker accepts only over https://",
      );

interface LoginOptions {
  /** The login by credentials in the URL, which replace the `Authorization` header. */
  readonly fromUrl?: (() => Promise<User>) | undefined;
  readonly ignoresCertificates?: boolean | undefined;
}

/**
 * Returns undefined for an anonymous caller, where the broker admits those. As on a connection, a
 * password or token takes precedence over a certificate.
 * @throws MillraceError for credentials that are missing, malformed, wrong, or sent in plain text
 */
export async function logIn(
  request: HttpRequest,
  logins: Logins,
  { fromUrl, ignoresCertificates = false }: LoginOptions = {},
): Promise<User | undefined> {
  const visitor = { remoteAddress: `${request.remoteAddress}:0`, security: request.security };
  let certified: User | undefined;
  if (!ignoresCertificates) {
    certified = logins.byCertificate(visitor);
    logins.assertCertificate(visitor);
  }
  if (fromUrl !== undefined && !isConfidential(request)) {
    throw loginRequired(request);
  }
  const user = (await (fromUrl?.() ?? byHeader(request, logins, visitor))) ?? certified;
  if (user === undefined ? logins.isRequired : !logins.isCurrent(user)) {
    throw loginRequired(request);
  }
  return user;
}

async function byHeader(
  request: HttpRequest,
  logins: Logins,
  visitor: Visitor,
): Promise<User | undefined> {
  const { authorization } = request.headers;
  if (authorization === undefined) {
    return undefined;
  }
  const [, token] = /^Bearer +([\w.~+/-]+=*)$/i.exec(authorization) ?? [];
  if (token !== undefined && isConfidential(request)) {
    const own = parseToken(token);
    return own === undefined
      ? await logins.byProviderToken({ token, authorizationId: "" }, visitor)
      : await logins.byPassword(textBytes(`\0${own.tokenId}\0${own.secret}`), visitor);
  }
  const credentials = decodeBasic(authorization);
  const colon = credentials?.indexOf(COLON) ?? -1;
  if (credentials === undefined || colon < 0 || !isConfidential(request)) {
    throw loginRequired(request);
  }
  // The message of SASL PLAIN: an empty identity, the name and the password, separated by NUL.
  const message = Uint8Array.of(0, ...credentials);
  message[1 + colon] = 0;
  return await logins.byPassword(message, visitor);
}

function decodeBasic(authorization: string): Uint8Array | undefined {
  const [, encoded] = /^Basic +([A-Za-z0-9+/=]+)$/i.exec(authorization) ?? [];
  try {
    return encoded === undefined ? undefined : fromBase64(encoded);
  } catch {
    return undefined;
  }
}
