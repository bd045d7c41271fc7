// The cluster's users. A password never leaves this process: the broker gets what it checks one by
// (RFC 5802).

import {
  errorFromItem,
  passwordKeys,
  passwordProblem,
  type Rule,
  readArgument,
  refusal,
  textOf,
} from "@millrace/client-core";
import { isMillraceError, type RequestOf } from "@millrace/protocol";
import { callOptions } from "../arguments.js";
import { type AdminContext, askAny, type CallOptions, call } from "../calls/call.js";
import { readCallOptions } from "../calls/call-options.js";

/** One of the cluster's users. */
export interface UserListing {
  readonly name: string;
}

type Change = RequestOf<"alterUsers">["users"][number];

/**
 * NIST SP 800-63B-4, section 3.1.1.2, for passwords that nothing else stands beside. It asks for
 * length, and for no kinds of characters.
 */
const PASSWORD_LENGTH_MIN = 15;

function newPasswordProblem(password: unknown): string | undefined {
  if (typeof password !== "string") {
    return "a password is a text";
  }
  return password.length < PASSWORD_LENGTH_MIN
    ? `a new password has at least ${PASSWORD_LENGTH_MIN} characters, or it is soon guessed: four words do, with spaces between them`
    : passwordProblem(password);
}

const userName = textOf("a user's name");
/** The error must not show it. */
const newPassword: Rule<string> = (value) => {
  const problem = newPasswordProblem(value);
  if (problem !== undefined) {
    throw refusal(problem);
  }
  return value as string;
};

/** Manages users and their passwords. */
export class UserAdmin {
  readonly #context: () => AdminContext;

  constructor(context: () => AdminContext) {
    this.#context = context;
  }

  /** Lists the users, sorted by name. */
  async list(options: CallOptions = {}): Promise<readonly UserListing[]> {
    const context = this.#context();
    const given = readCallOptions(this.#context(), options, callOptions);
    return (await askAny(context, "describeUsers", {}, given)).users;
  }

  /**
   * Creates a user with a password.
   * @param password at least 15 characters
   * @throws MillraceError `DUPLICATE_RESOURCE`, `INVALID_CONFIG_VALUE` for a password that is too
   *   short, `INVALID_REQUEST` for a name that cannot be one
   */
  create(name: string, password: string, options: CallOptions = {}): Promise<void> {
    return this.#alter({ name, change: "create", password }, options);
  }

  /**
   * Changes a password, and closes the connections that used the old one.
   * @param password at least 15 characters
   * @throws MillraceError `RESOURCE_NOT_FOUND`, `INVALID_CONFIG_VALUE` for a password that is too
   *   short
   */
  setPassword(name: string, password: string, options: CallOptions = {}): Promise<void> {
    return this.#alter({ name, change: "setPassword", password }, options);
  }

  /**
   * Deletes a user, and closes its connections.
   * @throws MillraceError `RESOURCE_NOT_FOUND`
   */
  delete(name: string, options: CallOptions = {}): Promise<void> {
    return this.#alter({ name, change: "delete" }, options);
  }

  async #alter(
    user: { name: string; change: Change["change"]; password?: string },
    options: CallOptions,
  ): Promise<void> {
    const context = this.#context();
    const name = readArgument(user.name, "name", userName);
    const given = readCallOptions(this.#context(), options, callOptions);
    const { runtime } = context.client;
    const keys =
      user.change === "delete"
        ? { verifier: null }
        : await passwordKeys(runtime, readArgument(user.password, "password", newPassword));
    const change: Change = { name, change: user.change, ...keys };
    await call(context, given, async (attempt) => {
      const request = { users: [change] };
      const { body } = await context.client.request("any", "alterUsers", request, attempt);
      for (const item of body.users.filter(({ errorCode }) => errorCode !== 0)) {
        const error = errorFromItem(item, { user: name });
        if (!attempt.isRepeated || !isDoneAlready(user.change, error)) {
          throw error;
        }
      }
    });
  }
}

/** An attempt whose answer got lost did it. */
function isDoneAlready(change: Change["change"], error: unknown): boolean {
  const code = isMillraceError(error) ? error.code : undefined;
  return (
    (change === "create" && code === "DUPLICATE_RESOURCE") ||
    (change === "delete" && code === "RESOURCE_NOT_FOUND")
  );
}
