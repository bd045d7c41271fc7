// Tokens of an identity provider (OpenID Connect): whom it vouches for. `jose` checks signatures
// and dates; the rest that must hold is here.

import { type Identity, isPrincipalName, type TokenChecker } from "@millrace/broker";
import { MillraceError, reasonOf } from "@millrace/protocol";
import type { Clock, Logger } from "@millrace/runtime";
import { errors, type JWTVerifyResult, jwtVerify } from "jose";
import { ProviderKeys } from "./provider-keys.js";

export interface IdentityProviderOptions {
  /** Exactly as its tokens have it in `iss`. */
  readonly issuer: string;
  /**
   * The value that tokens must have in `aud`, because the provider also issues them for other
   * services.
   */
  readonly audience: string;
  /**
   * The claim that holds the audience. Default `aud`; Amazon Cognito's access tokens have
   * `client_id`.
   */
  readonly audienceClaim?: string | undefined;
  /** The URL or file of its keys. Default: the `jwks_uri` of its discovery document. */
  readonly keys?: string | undefined;
  /** The claim with the user's name. Default `sub`. */
  readonly claim?: string | undefined;
  readonly clock: Pick<Clock, "nowMs">;
  readonly logger: Logger;
}

/**
 * Signatures by a key pair alone: a secret that is shared with the provider would be able to sign,
 * too.
 */
const ALGORITHMS = [
  "RS256",
  "RS384",
  "RS512",
  "PS256",
  "PS384",
  "PS512",
  "ES256",
  "ES384",
  "ES512",
  "EdDSA",
  "Ed25519",
];
/** Clocks differ. */
const SKEW_S = 30;
const LOGIN_MS_MAX = 366 * 86_400_000;
/**
 * The types of tokens that name a user. The broker refuses the provider's other tokens, such as
 * those for a logout. `JOSE` names only the compact form (RFC 7515, section 4.1.9).
 */
const types = /^(application\/)?((at\+)?jwt|jose)$/i;

/** Some providers' subjects are base64. */
const BASE64_PADDING = /={1,2}$/;

/** A failed or wrong response from `fetch` is not a fault of the token. */
const isAboutTheToken = (error: unknown): boolean =>
  [
    errors.JOSEAlgNotAllowed,
    errors.JOSENotSupported,
    errors.JWKSMultipleMatchingKeys,
    errors.JWKSNoMatchingKey,
    errors.JWSInvalid,
    errors.JWSSignatureVerificationFailed,
    errors.JWTClaimValidationFailed,
    errors.JWTExpired,
    errors.JWTInvalid,
  ].some((kind) => error instanceof kind);

/** Names this broker's time if a claim of time has failed, because its clock may be the cause. */
function reasonAt(error: unknown, nowMs: number): string {
  const isEarly = error instanceof errors.JWTClaimValidationFailed && error.claim === "nbf";
  return isEarly || error instanceof errors.JWTExpired
    ? `${reasonOf(error)}, and this broker's clock says ${new Date(nowMs).toISOString()}`
    : reasonOf(error);
}

export class IdentityProvider implements TokenChecker {
  readonly #options: IdentityProviderOptions;
  readonly #keys: ProviderKeys;

  constructor(options: IdentityProviderOptions) {
    this.#options = options;
    this.#keys = new ProviderKeys(options);
  }

  /** Asks the provider for its keys before anybody needs them. Never rejects: logins try again. */
  async warmUp(): Promise<void> {
    const { issuer, logger } = this.#options;
    try {
      await this.#keys.load();
    } catch (error) {
      const reason = reasonOf(error);
      logger.warn(
        { issuer, reason },
        "the identity provider's keys cannot be loaded; logins try again",
      );
    }
  }

  /** Verifies the token, and returns its identity. `TokenChecker.check` lists the errors. */
  async check(token: string): Promise<Identity> {
    const { audience, audienceClaim = "aud", claim = "sub", clock, issuer } = this.#options;
    const nowMs = clock.nowMs();
    let verified: JWTVerifyResult;
    try {
      verified = await jwtVerify(token, this.#keys.find, {
        algorithms: ALGORITHMS,
        issuer,
        requiredClaims: ["exp", claim],
        clockTolerance: SKEW_S,
        currentDate: new Date(nowMs),
      });
    } catch (error) {
      throw isAboutTheToken(error) ? refused(reasonAt(error, nowMs)) : this.#unavailable(error);
    }
    const { payload, protectedHeader } = verified;
    const { crit, typ = "JWT" } = protectedHeader;
    const name = payload[claim];
    if (![payload[audienceClaim]].flat().includes(audience)) {
      const isCognitos = payload[audienceClaim] === undefined && payload["client_id"] !== undefined;
      const remedy = isCognitos
        ? "; to check its client_id, start the broker with --oidc-audience-claim client_id"
        : "";
      throw refused(`its claim "${audienceClaim}" does not name this broker's audience${remedy}`);
    }
    // A logout token or another security event (RFC 8417) may have the plain type, too.
    if (crit !== undefined || !types.test(typ) || payload["events"] !== undefined) {
      throw refused("it is none for logging in");
    }
    if (payload["cnf"] !== undefined) {
      throw refused("it is bound to a key, which this way of logging in cannot check");
    }
    if (typeof name !== "string" || !isPrincipalName(name.replace(BASE64_PADDING, ""))) {
      throw refused(
        `its claim "${claim}" is not a valid user name: 1 to 249 printable ASCII characters without space, "*" and ",", and "=" only at the end`,
      );
    }
    const endsAtMs = ((payload.exp ?? 0) + SKEW_S) * 1_000;
    return { name, expiresAtMs: Math.round(Math.min(endsAtMs, nowMs + LOGIN_MS_MAX)) };
  }

  #unavailable(error: unknown): MillraceError {
    const { issuer, logger } = this.#options;
    logger.error({ issuer, reason: reasonOf(error) }, "the identity provider's keys are missing");
    return new MillraceError(
      "BROKER_NOT_AVAILABLE",
      "the broker cannot get the identity provider's keys at the moment",
    );
  }
}

const refused = (reason: string): MillraceError =>
  new MillraceError("SASL_AUTHENTICATION_FAILED", `the token is refused: ${reason}`);
