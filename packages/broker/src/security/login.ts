// One connection's login, step by step. It has one try.

import { BEARER_MECHANISM, LINK_MECHANISM } from "@millrace/client-core";
import type { ForwardedUser } from "@millrace/protocol";
import { MillraceError, type TokenRight } from "@millrace/protocol";
import type { ScramExchange } from "./scram-exchange.js";
import { isScram } from "./scram-hashes.js";

/** The password itself (RFC 4616): only inside TLS. */
export const PLAIN_MECHANISM = "PLAIN";

/** A user, as the cluster knew it at the login. */
export interface User {
  readonly name: string;
  /** The name that was given: the user's, or a token's that acts for it. */
  readonly loginName: string;
  /**
   * The stored verifier of the password or token, which changes with them. Empty: an identity
   * provider vouches for the user.
   */
  readonly stored: string;
  /** When the login ends, by the wall clock; `Infinity`: it does not. */
  readonly expiresAtMs: number;
  /** A token's maximum permissions; null for all of its user's. */
  readonly rights: readonly TokenRight[] | null;
  /** Set for a signed link: the exact keys that its right `readKeys` covers. */
  readonly linkKeys?: readonly Uint8Array[];
}

/** Returns what another node needs to apply a caller's ACLs; null for an anonymous caller. */
export const forwardedUserOf = (user: User | undefined): ForwardedUser | null =>
  user === undefined
    ? null
    : {
        name: user.name,
        rights: user.rights?.map((right) => ({ keyPrefix: null, ...right })) ?? null,
      };

/** How long a login still holds, in Kafka's form (KIP-368); 0: without end. */
export const lifetimeOf = ({ expiresAtMs }: User, nowMs: number): number =>
  expiresAtMs === Number.POSITIVE_INFINITY ? 0 : Math.max(1, expiresAtMs - nowMs);

export interface LoginStep {
  readonly authBytes: Uint8Array;
  /** Set by the last one. */
  readonly user?: User;
}

/** The broker's side of a login with a signed link. */
export interface LinkExchange {
  readonly challenge: Uint8Array;
  /** @throws MillraceError `SASL_AUTHENTICATION_FAILED`, `THROTTLING_QUOTA_EXCEEDED` */
  finish(proof: Uint8Array): Promise<User>;
}

export interface LoginParts {
  readonly mechanisms: readonly string[];
  createExchange(mechanism: string): ScramExchange;
  beginLink(claims: Uint8Array): LinkExchange;
  /** Undefined: what this node knows of the name is the newest. */
  whenKnown(name: string): Promise<void> | undefined;
  /** @throws MillraceError `SASL_AUTHENTICATION_FAILED`, `THROTTLING_QUOTA_EXCEEDED` */
  byPassword(message: Uint8Array): Promise<User>;
  /**
   * @throws MillraceError `SASL_AUTHENTICATION_FAILED`, `THROTTLING_QUOTA_EXCEEDED`,
   *   `BROKER_NOT_AVAILABLE`
   */
  byProvider(message: Uint8Array): Promise<User>;
  /** @throws MillraceError `THROTTLING_QUOTA_EXCEEDED` */
  assertMayTry(name: string): void;
  /** @throws MillraceError `SASL_AUTHENTICATION_FAILED`, `THROTTLING_QUOTA_EXCEEDED` */
  finish(name: string, isRight: boolean): User;
}

const noBytes = new Uint8Array(0);

export class Login {
  readonly #parts: LoginParts;
  #step: "first" | "last" | "over" = "first";
  #exchange: ScramExchange | undefined;
  #link: LinkExchange | undefined;
  #name = "";

  constructor(parts: LoginParts) {
    this.#parts = parts;
  }

  get mechanisms(): readonly string[] {
    return this.#parts.mechanisms;
  }

  /**
   * @throws MillraceError (also as a rejection) `SASL_AUTHENTICATION_FAILED`,
   *   `THROTTLING_QUOTA_EXCEEDED`, `UNSUPPORTED_SASL_MECHANISM`, `ILLEGAL_SASL_STATE`
   */
  step(mechanism: string, message: Uint8Array): LoginStep | Promise<LoginStep> {
    const { mechanisms } = this.#parts;
    const step = this.#step;
    this.#step = "over";
    if (!mechanisms.includes(mechanism)) {
      const hint = mechanism === PLAIN_MECHANISM ? ", which would show your password" : "";
      throw new MillraceError(
        "UNSUPPORTED_SASL_MECHANISM",
        `here a client logs in by ${mechanisms.join(" or ")}${hint}`,
      );
    }
    const continues = this.#link === undefined ? isScram(mechanism) : mechanism === LINK_MECHANISM;
    if (step === "over" || (step === "last" && !continues)) {
      throw new MillraceError("ILLEGAL_SASL_STATE", "a connection has one login");
    }
    if (mechanism === PLAIN_MECHANISM) {
      return this.#parts.byPassword(message).then((user) => ({ authBytes: noBytes, user }));
    }
    if (mechanism === BEARER_MECHANISM) {
      return this.#parts.byProvider(message).then((user) => ({ authBytes: noBytes, user }));
    }
    if (mechanism === LINK_MECHANISM) {
      return this.#linkStep(message);
    }
    return step === "first" ? this.#first(mechanism, message) : this.#last(message);
  }

  #linkStep(message: Uint8Array): LoginStep | Promise<LoginStep> {
    if (this.#link !== undefined) {
      // The message's memory is used again when this returns.
      return this.#link
        .finish(Uint8Array.from(message))
        .then((user) => ({ authBytes: noBytes, user }));
    }
    this.#link = this.#parts.beginLink(message);
    this.#step = "last";
    return { authBytes: this.#link.challenge };
  }

  #first(mechanism: string, message: Uint8Array): LoginStep | Promise<LoginStep> {
    const step = this.#challenge(mechanism, message);
    const news = this.#parts.whenKnown(this.#name);
    if (news === undefined) {
      return step;
    }
    // The message's memory is used again when this returns.
    const copy = message.slice();
    return news.then(() => this.#challenge(mechanism, copy));
  }

  #challenge(mechanism: string, message: Uint8Array): LoginStep {
    this.#exchange = this.#parts.createExchange(mechanism);
    const { challenge, username } = this.#exchange.first(message);
    this.#parts.assertMayTry(username);
    this.#name = username;
    this.#step = "last";
    return { authBytes: challenge };
  }

  #last(message: Uint8Array): LoginStep {
    const signature = this.#exchange?.last(message);
    const user = this.#parts.finish(this.#name, signature !== undefined);
    return { authBytes: signature ?? noBytes, user };
  }
}
