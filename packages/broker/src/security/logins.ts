// How users prove who they are, in both protocols: SCRAM-SHA-256, and inside TLS also by the
// password itself (PLAIN, RFC 4616), which some of Kafka's clients know alone. Unknown users cost
// as much time as known ones, and get the same answers. A token is also a name and a password, and
// its holder logs in as the token's owner.

import {
  BEARER_MECHANISM,
  fromBase64,
  isSame,
  LINK_MECHANISM,
  SCRAM_MECHANISM,
  textBytes,
  toBase64,
} from "@millrace/client-core";
import {
  type ClusterMetadata,
  findToken,
  type PasswordVerifier,
  parseVerifier,
  securitySecret,
  storedVerifier,
  userNames,
} from "@millrace/controller";
import { isMillraceError, isTokenId, MillraceError, type TokenRight } from "@millrace/protocol";
import {
  type ConnectionSecurity,
  createTextDecoder,
  machineTime,
  printable,
  type ServerRuntime,
} from "@millrace/runtime";
import { type BearerMessage, readBearerMessage, type TokenChecker } from "./bearer.js";
import { certificateUser } from "./certificate-user.js";
import { FailedLogins } from "./failed-logins.js";
import { hostOf } from "./host.js";
import { type LinkExchange, Login, PLAIN_MECHANISM, type User } from "./login.js";
import { isLoopbackHost } from "./origin.js";
import { PasswordKeys } from "./password-keys.js";
import { ScramExchange, type Verifier } from "./scram-exchange.js";
import { SCRAM_SHA_512_MECHANISM } from "./scram-hashes.js";
import { userOfLink } from "./signed-links.js";
import { credentialFor } from "./user-credentials.js";
import { blameClock } from "./wrong-clock.js";

/** The iteration count of `millrace users`, which is also reported for unknown users. */
const USUAL_ITERATIONS = 10_000;
const NONCE_BYTES = 24;
const decoder = createTextDecoder();

/** Where a login comes from. */
export interface Visitor {
  readonly remoteAddress: string;
  readonly security?: ConnectionSecurity | undefined;
  /** The earlier login on the same connection. */
  readonly credentials?: { readonly user: User | undefined } | undefined;
}

/** How certificates of clients log them in. */
export interface CertificateLogins {
  /** The template that maps a certificate to a user; see certificate-user.ts. */
  readonly user: string;
  /** No client is served without one, whatever password it has. */
  readonly isRequired: boolean;
}

/** The operator's login settings. */
export interface LoginSettings {
  /** Checks tokens of others than this cluster. Default: none are taken. */
  readonly identityProvider?: TokenChecker | undefined;
  /** Default: certificates do not log in. */
  readonly certificates?: CertificateLogins | undefined;
  /** Clients are served once they have logged in as a user. Default: all are. */
  readonly requiresLogin?: boolean | undefined;
}

/** Hears of logins; of nothing secret. */
export interface LoginWatch {
  loggedIn(user: User, remoteAddress: string): void;
  /**
   * @param name whom it named, if there is such a user or token: people type passwords where names
   *   belong
   */
  loginRefused(name: string | undefined, remoteAddress: string): void;
}

export interface LoginsOptions extends LoginSettings {
  readonly runtime: Pick<ServerRuntime, "clock" | "compute" | "logger" | "random">;
  readonly controller: Pick<ClusterMetadata, "image">;
  readonly freshMetadata: {
    /** Resolves when this node knows of all that the cluster knew at the call. */
    whenCurrent(): Promise<void>;
  };
  readonly figures: { failedLogins: number };
  readonly watch?: LoginWatch | undefined;
}

/** The account behind a login name. */
interface Account {
  readonly user: string;
  readonly verifier: PasswordVerifier;
  readonly expiresAtMs: number;
  readonly rights: readonly TokenRight[] | null;
}

export class Logins {
  readonly isRequired: boolean;
  readonly #options: LoginsOptions;
  readonly #failed = new FailedLogins();
  readonly #passwordKeys: PasswordKeys;
  /** As long as the cluster has none. */
  readonly #ownSecret: string;

  constructor(options: LoginsOptions) {
    this.#options = options;
    this.isRequired = options.requiresLogin ?? false;
    this.#ownSecret = this.#nonce();
    this.#passwordKeys = new PasswordKeys(options.runtime, textBytes(this.#ownSecret));
  }

  /** For the operator who turned logins on, and is not done with that. */
  warnOfGaps(): void {
    const { certificates, controller, identityProvider, runtime } = this.#options;
    if (!this.isRequired) {
      return;
    }
    const hasOtherLogins = identityProvider !== undefined || certificates !== undefined;
    if (userNames(controller.image).length === 0 && !hasOtherLogins) {
      runtime.logger.warn(
        {},
        "logins are required, but no user exists. Start one broker once with --new-admin-password, which creates the superuser admin and enforces ACLs",
      );
    }
  }

  /** For Millrace's own clients. */
  ownMechanismsFor(visitor: Visitor): readonly string[] {
    return [...this.#commonMechanismsFor(visitor), LINK_MECHANISM];
  }

  #commonMechanismsFor({ remoteAddress, security }: Visitor): readonly string[] {
    const isPrivate = security !== undefined || isLoopbackHost(hostOf(remoteAddress));
    return this.#options.identityProvider !== undefined && isPrivate
      ? [SCRAM_MECHANISM, BEARER_MECHANISM]
      : [SCRAM_MECHANISM];
  }

  /** For Kafka's clients. */
  mechanismsFor(visitor: Visitor): readonly string[] {
    const own = [...this.#commonMechanismsFor(visitor), SCRAM_SHA_512_MECHANISM];
    return visitor.security === undefined ? own : [...own, PLAIN_MECHANISM];
  }

  /** @throws MillraceError `SASL_AUTHENTICATION_FAILED` if a required certificate is missing */
  assertCertificate({ security }: Pick<Visitor, "security">): void {
    const isMissing = security?.clientCertificate === undefined;
    if (isMissing && this.#options.certificates?.isRequired === true) {
      throw failed("this broker serves only clients that show a certificate");
    }
  }

  /** @param mechanisms that the client may use */
  begin(visitor: Visitor, mechanisms: readonly string[]): Login {
    this.assertCertificate(visitor);
    return new Login({
      mechanisms,
      createExchange: (mechanism) =>
        new ScramExchange({
          compute: this.#options.runtime.compute,
          mechanism,
          nonce: this.#nonce(),
          verifierOf: (name) => this.#verifierOf(name, mechanism),
        }),
      beginLink: (claims) => this.#beginLink(decoder.decode(claims), visitor),
      byPassword: (message) => this.byPassword(message, visitor),
      byProvider: async (message) =>
        await this.byProviderToken(readBearerMessage(message), visitor),
      assertMayTry: (name) => this.#assertMayTry(name, visitor),
      whenKnown: (name) => this.#whenKnown(name),
      finish: (name, isRight) => this.#finish(name, isRight, visitor),
    });
  }

  /**
   * Returns the user of the client's certificate; undefined without one, or when certificates are
   * not accepted.
   * @throws MillraceError `SASL_AUTHENTICATION_FAILED`
   */
  byCertificate(visitor: Pick<Visitor, "remoteAddress" | "security">): User | undefined {
    try {
      const user = this.#certified(visitor);
      return user && this.#welcome(user, visitor);
    } catch (error) {
      this.#options.watch?.loginRefused(undefined, visitor.remoteAddress);
      throw error;
    }
  }

  #certified({ security }: Pick<Visitor, "security">): User | undefined {
    const { certificates } = this.#options;
    const { clientCertificate: certificate, clientCertificateProblem } = security ?? {};
    if (clientCertificateProblem !== undefined) {
      throw failed(
        `the client's certificate is not accepted (${clientCertificateProblem}): show one that is valid today, for clients, from a CA in the broker's --tls-client-ca, or none`,
      );
    }
    if (certificate === undefined || certificates === undefined) {
      return undefined;
    }
    const name = certificateUser(certificate, certificates.user);
    this.#assertNoAccount(name, "certificate");
    const { expiresAtMs } = certificate;
    return { name, loginName: name, stored: "", expiresAtMs, rights: null };
  }

  /**
   * Whether the login still holds: the user exists, with the same password, or the token that acts
   * for it.
   */
  isCurrent({ expiresAtMs, loginName, stored }: User): boolean {
    return (
      this.#storedOf(loginName) === stored && machineTime(this.#options.runtime.clock) < expiresAtMs
    );
  }

  /**
   * @param message `[authorization id] NUL name NUL password`
   * @throws MillraceError `SASL_AUTHENTICATION_FAILED`, `THROTTLING_QUOTA_EXCEEDED` after too many
   *   wrong passwords
   */
  async byPassword(message: Uint8Array, visitor: Visitor): Promise<User> {
    const [other, name, password, ...rest] = decoder.decode(message).split("\0");
    if (name === undefined || password === undefined || rest.length > 0) {
      throw failed("malformed PLAIN message");
    }
    if (other !== "" && other !== name) {
      throw failed("a user cannot log in for another");
    }
    this.#assertMayTry(name, visitor);
    await this.#whenKnown(name);
    const derivedKey = await this.#passwordKeys.derive(password, this.#verifierOf(name));
    // Looked up again: the password may have changed meanwhile.
    const { storedKey } = this.#verifierOf(name);
    return this.#finish(name, isSame(derivedKey, fromBase64(storedKey)), visitor);
  }

  /**
   * Logs in with the token of an identity provider.
   * @throws MillraceError `SASL_AUTHENTICATION_FAILED`, `THROTTLING_QUOTA_EXCEEDED`,
   *   `BROKER_NOT_AVAILABLE`
   */
  async byProviderToken(
    { authorizationId, token }: BearerMessage,
    visitor: Visitor,
  ): Promise<User> {
    const { identityProvider, runtime } = this.#options;
    // Failures count per token, as per user, because others behind the same address may have valid
    // ones.
    const guess = token.slice(-16);
    this.#assertMayTry(guess, visitor, true);
    try {
      const identity = await identityProvider?.check(token);
      if (identity === undefined) {
        throw failed("the token is none of this cluster's, and no identity provider is configured");
      }
      if ((authorizationId || identity.name) !== identity.name) {
        throw failed("a user cannot log in for another");
      }
      const { expiresAtMs, name } = identity;
      this.#assertNoAccount(name, "identity provider");
      const user = { name, loginName: name, stored: "", expiresAtMs, rights: null };
      return this.#welcome(user, visitor);
    } catch (error) {
      if (isMillraceError(error) && error.code === "SASL_AUTHENTICATION_FAILED") {
        this.#count(guess, visitor);
        const reason = printable(error.message);
        runtime.logger.warn({ remoteAddress: visitor.remoteAddress, reason }, "a login failed");
      }
      throw error;
    }
  }

  #beginLink(claims: string, visitor: Visitor): LinkExchange {
    const { compute } = this.#options.runtime;
    const challenge = textBytes(this.#nonce());
    // Failures count per link, because other pages behind the same address may have valid ones.
    const guess = toBase64(compute.sha256(textBytes(claims)));
    const finish = async (proof: Uint8Array): Promise<User> => {
      this.#assertMayTry(guess, visitor, true);
      const hasSignature = (signature: Uint8Array): boolean =>
        isSame(proof, compute.hmacSha256(signature, challenge));
      try {
        return this.#welcome(await userOfLink(this.#options, { claims, hasSignature }), visitor);
      } catch (error) {
        this.#count(guess, visitor);
        throw error;
      }
    };
    return { challenge, finish };
  }

  /** An external identity must not become a user of the cluster by having the same name. */
  #assertNoAccount(name: string, by: string): void {
    if (this.#storedOf(name) !== "") {
      throw failed(`${name} is a user with a password here, whom no ${by} stands for`);
    }
  }

  #welcome(user: User, { remoteAddress }: Pick<Visitor, "remoteAddress">): User {
    this.#options.watch?.loggedIn(user, remoteAddress);
    return user;
  }

  /** @param known the name, if there is such a user or token */
  #count(name: string, { remoteAddress }: Visitor, known?: string): void {
    const { figures, runtime, watch } = this.#options;
    this.#failed.add(hostOf(remoteAddress), name, runtime.clock.monotonicMs());
    figures.failedLogins += 1;
    watch?.loginRefused(known, remoteAddress);
  }

  /** @param isSigned it is a link, or a token of an identity provider */
  #assertMayTry(name: string, { credentials, remoteAddress }: Visitor, isSigned = false): void {
    const nowMs = this.#options.runtime.clock.monotonicMs();
    const address = hostOf(remoteAddress);
    const user = credentials?.user;
    // Others at its address must not end a connection that renews its login.
    const isRenewal = user !== undefined && (isTokenId(name) || name === user.name);
    const isUnguessable = isSigned || findToken(this.#options.controller.image, name) !== undefined;
    const isBlocked =
      isRenewal || isUnguessable
        ? this.#failed.isUserBlocked(address, name, nowMs)
        : this.#failed.isBlocked(address, name, nowMs);
    if (isBlocked) {
      // Clients try again after this error: the password may be right.
      throw new MillraceError(
        "THROTTLING_QUOTA_EXCEEDED",
        "too many failed logins from this address: try again in a minute",
      );
    }
  }

  #finish(name: string, isRight: boolean, visitor: Visitor): User {
    // Again: others that began with this one may have failed since.
    this.#assertMayTry(name, visitor);
    const { clock } = this.#options.runtime;
    const account = this.#accountOf(name);
    if (isRight && account !== undefined) {
      const { expiresAtMs, rights, user } = account;
      if (expiresAtMs <= machineTime(clock)) {
        throw failed(`the token has ended: get a new one${blameClock(clock, expiresAtMs)}`);
      }
      this.#failed.remember(hostOf(visitor.remoteAddress), name, clock.monotonicMs());
      const stored = this.#storedOf(name);
      return this.#welcome({ name: user, loginName: name, stored, expiresAtMs, rights }, visitor);
    }
    const known = account === undefined ? undefined : name;
    this.#count(name, visitor, known);
    const { remoteAddress } = visitor;
    this.#options.runtime.logger.warn(
      { remoteAddress, user: known ?? "unknown" },
      "a login failed",
    );
    throw failed(
      isTokenId(name) ? "the cluster does not know this token" : "wrong user name or password",
    );
  }

  /** A token is often used at once, and on another node than the one that was asked for it. */
  #whenKnown(name: string): Promise<void> | undefined {
    return isTokenId(name) && this.#accountOf(name) === undefined
      ? this.#options.freshMetadata.whenCurrent()
      : undefined;
  }

  /** Empty: the name is unknown. */
  #storedOf(name: string): string {
    const { image } = this.#options.controller;
    return findToken(image, name)?.verifier.storedKey ?? storedVerifier(image, name) ?? "";
  }

  #accountOf(name: string): Account | undefined {
    const { image } = this.#options.controller;
    const token = findToken(image, name);
    if (token !== undefined) {
      return { ...token, user: token.owner };
    }
    const stored = storedVerifier(image, name);
    return stored === undefined
      ? undefined
      : {
          user: name,
          verifier: parseVerifier(stored),
          expiresAtMs: Number.POSITIVE_INFINITY,
          rights: null,
        };
  }

  /**
   * An unknown user gets a verifier that no password matches, and that is the same on all nodes.
   */
  #verifierOf(name: string, mechanism: string = SCRAM_MECHANISM): Verifier {
    const token = findToken(this.#options.controller.image, name);
    // A token's id cannot be guessed, so the time for it need not equal that for an unknown name.
    if (token !== undefined && mechanism === SCRAM_MECHANISM) {
      return token.verifier;
    }
    const { image } = this.#options.controller;
    const secret = textBytes(securitySecret(image) ?? this.#ownSecret);
    // Real credentials have a salt for each mechanism, so made-up ones have, too.
    const subject = mechanism === SCRAM_MECHANISM ? name : `${mechanism},${name}`;
    const made = this.#options.runtime.compute.hmacSha256(secret, textBytes(subject));
    const key = toBase64(made);
    const nobody = {
      salt: toBase64(made.subarray(0, 16)),
      iterations: USUAL_ITERATIONS,
      storedKey: key,
      serverKey: key,
    };
    return credentialFor(this.#accountOf(name)?.verifier, mechanism) ?? nobody;
  }

  #nonce(): string {
    return toBase64(this.#options.runtime.random.fill(new Uint8Array(NONCE_BYTES)));
  }
}

const failed = (message: string): MillraceError =>
  new MillraceError("SASL_AUTHENTICATION_FAILED", message);
