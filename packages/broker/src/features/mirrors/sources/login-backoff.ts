// A cluster blocks a user after a few failed logins. Quick retries would hide the cause behind
// that block, and would keep the corrected password out as well.

import { isMillraceError } from "@millrace/protocol";
import type { Clock } from "@millrace/runtime";

const BACKOFF_MS = 30_000;

export class LoginBackoff {
  readonly #clock: Pick<Clock, "monotonicMs">;
  #refusal: { readonly error: Error; readonly untilMs: number } | undefined;

  constructor(clock: Pick<Clock, "monotonicMs">) {
    this.#clock = clock;
  }

  /** Runs work that may log in, or throws the last refusal while it is recent. */
  async attempt<T>(work: () => Promise<T>): Promise<T> {
    if (this.#refusal !== undefined && this.#clock.monotonicMs() < this.#refusal.untilMs) {
      throw this.#refusal.error;
    }
    try {
      return await work();
    } catch (error) {
      if (isMillraceError(error) && error.code === "SASL_AUTHENTICATION_FAILED") {
        this.#refusal = { error, untilMs: this.#clock.monotonicMs() + BACKOFF_MS };
      }
      throw error;
    }
  }
}
