// Authenticates a connection, and again before its session expires, so that the connection stays
// open.

import { type RequestOf, type ResponseOf, reasonOf } from "@millrace/protocol";
import type { AbortSignalLike, ClientRuntime, ConnectionSecurity, Timer } from "@millrace/runtime";

/** After a login that was not renewed. */
const RETRY_MS = 5_000;
const privateUrl = /^(wss:|ws:\/\/(localhost|127(\.\d+){3}|\[::1\])([:/]|$))/i;

/** The settings that a login needs. */
export interface LoginSettings {
  readonly runtime: ClientRuntime;
  readonly connectTimeoutMs: number;
  /**
   * Runs after `hello`, before the first request; what it throws ends the connection. Resolves with
   * the time in ms after which it is to run again on the same connection; undefined: never.
   */
  readonly authenticate?:
    | ((step: AuthenticationStep, peer: UnknownPeer) => Promise<number | undefined>)
    | undefined;
}

/** Sends what a mechanism has to say, and resolves with the other side's response. */
export type AuthenticationStep = (
  mechanism: string,
  authBytes: Uint8Array,
) => Promise<ResponseOf<"authenticate">>;

/** The other side, before it has proved anything. */
export interface UnknownPeer {
  /** Those that it offers. */
  readonly mechanisms: readonly string[];
  readonly security: ConnectionSecurity | undefined;
  /** True when the connection is encrypted or stays on this machine. */
  readonly isPrivate: boolean;
}

export interface LoginDeadline {
  readonly deadlineMs: number;
  readonly signal?: AbortSignalLike | undefined;
}

export interface ConnectionLoginOptions {
  readonly url: string;
  readonly peer: Omit<UnknownPeer, "isPrivate">;
  isOpen(): boolean;
  ask(
    body: RequestOf<"authenticate">,
    deadline: LoginDeadline,
  ): Promise<ResponseOf<"authenticate">>;
}

export class ConnectionLogin {
  readonly #settings: LoginSettings;
  readonly #options: ConnectionLoginOptions;
  #timer: Timer | undefined;
  #isStopped = false;

  constructor(settings: LoginSettings, options: ConnectionLoginOptions) {
    this.#settings = settings;
    this.#options = options;
  }

  /** @throws what `LoginSettings.authenticate` throws */
  async run(deadline: LoginDeadline): Promise<void> {
    const { ask, peer, url } = this.#options;
    const renewInMs = await this.#settings.authenticate?.(
      (mechanism, authBytes) => ask({ mechanism, authBytes }, deadline),
      { ...peer, isPrivate: privateUrl.test(url) },
    );
    if (renewInMs !== undefined) {
      this.#renewAfter(renewInMs);
    }
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  #renewAfter(delayMs: number): void {
    if (!this.#isStopped) {
      this.#timer = this.#settings.runtime.clock.setTimer(delayMs, () => void this.#renew());
    }
  }

  /**
   * The broker ends the connection when a login ends. Until then there may be no new token for a
   * while.
   */
  async #renew(): Promise<void> {
    const { connectTimeoutMs, runtime } = this.#settings;
    try {
      await this.run({ deadlineMs: runtime.clock.monotonicMs() + connectTimeoutMs });
    } catch (error) {
      if (this.#options.isOpen()) {
        const { url } = this.#options;
        runtime.logger.warn({ url, reason: reasonOf(error) }, "a login was not renewed");
        this.#renewAfter(RETRY_MS);
      }
    }
  }
}
