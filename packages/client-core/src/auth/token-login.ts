// Logging in with a token: one that the cluster issued, or an identity provider's. All connections
// of a client share it, and ask for a new one together before it ends, so that no connection is
// lost. To the broker a token of its own is a name and a password: the secret in it never travels.

import { isMillraceError, MillraceError, parseToken } from "@millrace/protocol";
import type { AbortSignalLike, ClientRuntime } from "@millrace/runtime";
import { contextsOf, type InContext } from "@millrace/runtime";
import { underSignal } from "../abort.js";
import type { AuthenticationStep, UnknownPeer } from "../connection/connection-login.js";
import { describeError } from "../error-text.js";
import { BearerLogin, isJwt } from "./bearer-login.js";
import { isKeyLink, LinkLogin } from "./link-login.js";
import { ScramLogin } from "./scram.js";

export interface TokenAuth {
  /**
   * The token, or a function that gets one, for example from your own server. It is called for the
   * first login, and again when most of the token's time is over. If a call has not ended after
   * 10 seconds, the client warns and calls again. A link from `tokens.createLink` serves as a token.
   */
  readonly token: string | (() => string | Promise<string>);
}

/** Parts of a token's time after which the next one is asked for: not all clients at once. */
const RENEW_FROM = 0.7;
const RENEW_SPREAD = 0.15;
/** After this time, the next login calls `auth.token` again. */
const CALL_TIMEOUT_MS = 10_000;

/** The text does not show it. */
export const tokenProblem = (token: unknown): string | undefined =>
  typeof token === "string" && (parseToken(token) !== undefined || isJwt(token) || isKeyLink(token))
    ? undefined
    : "expected a token, as `millrace tokens create` prints it or an identity provider makes it, a link from `tokens.createLink`, or a function that returns one";

interface Held {
  readonly login: ScramLogin | BearerLogin | LinkLogin;
  /** A broker knew it. */
  isProven: boolean;
  /** By the monotonic clock. */
  renewAtMs: number;
}

export class TokenLogin {
  readonly #token: TokenAuth["token"];
  readonly #runtime: ClientRuntime;
  readonly #closing: AbortSignalLike | undefined;
  /** A token serves all callers, so its function runs in the context in which it was passed. */
  readonly #inContext: InContext;
  #callCount = 0;
  /** The number of the latest call that has brought a token. */
  #heldCall = 0;
  #held: Held | undefined;
  #asking: Promise<Held> | undefined;

  constructor({ token }: TokenAuth, runtime: ClientRuntime, closing?: AbortSignalLike) {
    this.#closing = closing;
    this.#token = token;
    this.#runtime = runtime;
    this.#inContext = contextsOf(runtime).capture();
  }

  /**
   * As `ConnectionSettings.authenticate`.
   * @throws MillraceError `SASL_AUTHENTICATION_FAILED`; `CONNECTION_FAILED` when there is no new
   *   token now, or another may work
   */
  async run(step: AuthenticationStep, peer: UnknownPeer): Promise<number | undefined> {
    const { clock, random } = this.#runtime;
    const held = await this.#current();
    const wasProven = held.isProven;
    try {
      await held.login.run(async (mechanism, authBytes) => {
        const answer = await step(mechanism, authBytes);
        if (answer.sessionLifetimeMs > 0 && !wasProven) {
          const part = RENEW_FROM + RENEW_SPREAD * random.float();
          held.renewAtMs = clock.monotonicMs() + answer.sessionLifetimeMs * part;
        }
        return answer;
      }, peer);
    } catch (error) {
      if (this.#held === held) {
        this.#held = undefined;
      }
      throw wasProven ? worthAnother(error) : error;
    }
    held.isProven = true;
    return typeof this.#token === "string" || held.renewAtMs === Number.POSITIVE_INFINITY
      ? undefined
      : Math.max(1, held.renewAtMs - clock.monotonicMs());
  }

  #current(): Held | Promise<Held> {
    if (this.#held !== undefined && this.#runtime.clock.monotonicMs() < this.#held.renewAtMs) {
      return this.#held;
    }
    this.#asking ??= this.#askInTime().finally(() => {
      this.#asking = undefined;
    });
    return this.#asking;
  }

  #askInTime(): Promise<Held> {
    const { clock, logger } = this.#runtime;
    return new Promise((resolve, reject) => {
      const giveUp = (): void => {
        const message = `auth.token has not ended after ${CALL_TIMEOUT_MS / 1000} s; the next login calls it again`;
        logger.warn({ callback: "auth.token" }, message);
        reject(new MillraceError("CONNECTION_FAILED", message));
      };
      // The broker closes the connection meanwhile, and a caller still waits.
      const timer = clock.setTimer(CALL_TIMEOUT_MS, giveUp, { keepsAlive: true });
      underSignal(this.#ask(), this.#closing)
        .finally(() => timer.cancel())
        .then(resolve, reject);
    });
  }

  async #ask(): Promise<Held> {
    const call = ++this.#callCount;
    const token = typeof this.#token === "string" ? this.#token : await this.#call(this.#token);
    const problem = tokenProblem(token);
    if (problem !== undefined) {
      // A function that has brought a token before is no wrong setting. It may have got an error page.
      const code = this.#heldCall > 0 ? "CONNECTION_FAILED" : "INVALID_CONFIG_VALUE";
      throw new MillraceError(code, `auth.token: ${problem}`);
    }
    const login = this.#loginWith(token);
    const held = { login, isProven: false, renewAtMs: Number.POSITIVE_INFINITY };
    // A token that comes too late for its login serves the next one, unless there is a newer one.
    if (call > this.#heldCall) {
      this.#heldCall = call;
      this.#held = held;
    }
    return held;
  }

  #loginWith(token: string): Held["login"] {
    const parts = parseToken(token);
    if (parts !== undefined) {
      return new ScramLogin({ username: parts.tokenId, password: parts.secret }, this.#runtime);
    }
    return isKeyLink(token) ? new LinkLogin(token, this.#runtime.compute) : new BearerLogin(token);
  }

  async #call(getToken: () => string | Promise<string>): Promise<string> {
    try {
      return await this.#inContext(getToken);
    } catch (error) {
      const message = `auth.token got no token: ${describeError(error)}`;
      throw new MillraceError("CONNECTION_FAILED", message, { cause: error });
    }
  }
}

/** The token worked before, so it was revoked or has ended: the next attempt has another. */
const worthAnother = (error: unknown): unknown =>
  isMillraceError(error) && error.code === "SASL_AUTHENTICATION_FAILED"
    ? new MillraceError("CONNECTION_FAILED", error.message, { cause: error })
    : error;
