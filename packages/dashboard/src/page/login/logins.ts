// Begins and ends a login. All tabs of the browser share a stored one.

import { signal } from "@preact/signals";
import { isMillraceError } from "millrace";
import {
  type Auth,
  admin,
  adminOf,
  connect,
  isLoginNeeded,
  reason,
  switchTo,
  userName,
} from "../data/cluster.js";
import { isUnauthenticated } from "../data/errors.js";
import { queries } from "../data/polling.js";
import { servedPolicy } from "../data/served-policy.js";
import { SESSION_KEY, storedSession } from "../data/session.js";
import { store, stored } from "../data/stored.js";
import { notify, notifyFailure } from "../ui/bits.js";

export const SESSION_HOURS = 12;
/** Tokens need a controller, and the dashboard must also open without one. */
const TOKEN_TIMEOUT_MS = 4_000;

let isTyped = false;

/** Returns whether the page acts with its stored token, which may not change users, tokens or ACLs. */
export const isByToken = (): boolean => userName.value !== undefined && !isTyped;

/** Drops the login and everything that the page has read, without a reload. */
async function forgetLogin(): Promise<void> {
  userName.value = undefined;
  isLoginNeeded.value = true;
  queries.clear();
  await switchTo(connect());
}

/** A reload also drops the password from memory, but it needs the broker that served the page. */
async function restart(): Promise<void> {
  if ((await servedPolicy()) === undefined) {
    await forgetLogin();
  } else {
    location.reload();
  }
}

addEventListener("storage", ({ key }) => {
  if (key?.endsWith(SESSION_KEY) === true) {
    void restart();
  }
});

const ENDED_KEY = "ended-login";

/** Whether the broker has ended the last login. The note outlasts one reload. */
export const hasLoginEnded = signal(stored(ENDED_KEY) === "yes");
store(ENDED_KEY, "");

/** Drops a token that has expired or was revoked, and starts again: the broker may need no login. */
export function forgetRefusedSession(): void {
  hasLoginEnded.value ||= userName.value !== undefined;
  if (isByToken()) {
    store(SESSION_KEY, "");
    store(ENDED_KEY, "yes");
    void restart();
  }
}

/** Rejects for an unknown user, a wrong password or an invalid token. */
export async function connectAs(auth: Auth): Promise<void> {
  const next = connect(auth);
  try {
    await adminOf(next).describeCluster();
  } catch (error) {
    await next.close();
    throw error;
  }
  isTyped = true;
  hasLoginEnded.value = false;
  await switchTo(next);
}

export async function logIn(username: string, password: string, stays: boolean): Promise<void> {
  await connectAs({ username, password });
  let session = "";
  if (stays) {
    try {
      const options = {
        lifetimeMs: SESSION_HOURS * 3_600_000,
        endsWithPassword: true,
        timeoutMs: TOKEN_TIMEOUT_MS,
      };
      session = JSON.stringify(await admin.tokens.create(options));
    } catch (error) {
      notify(`This login ends with the next reload: ${reason(error)}`);
    }
  }
  store(SESSION_KEY, session);
  userName.value = username;
  isLoginNeeded.value = false;
}

/** Logs in with a token of the cluster or of an identity provider. The token is not stored. */
export async function logInByToken(token: string): Promise<void> {
  await connectAs({ token }).catch((cause: unknown) => {
    const isMalformed = isMillraceError(cause) && cause.code === "INVALID_CONFIG_VALUE";
    throw isMalformed || isUnauthenticated(cause)
      ? new Error(
          "This token was refused. It may be incomplete, expired, revoked, or for another cluster.",
          { cause },
        )
      : cause;
  });
  const question = {
    principal: null,
    operation: "describe",
    resourceType: "cluster",
    name: "",
  } as const;
  const { principal } = await admin.acls.check(question);
  store(SESSION_KEY, "");
  userName.value = principal;
  isLoginNeeded.value = false;
}

export async function logOut(): Promise<void> {
  const tokenId = storedSession()?.tokenId;
  store(SESSION_KEY, "");
  try {
    if (tokenId !== undefined) {
      await admin.tokens.revoke(tokenId, { timeoutMs: TOKEN_TIMEOUT_MS });
    }
  } catch (error) {
    // The revocation closes the token's own connection.
    const isGone =
      isMillraceError(error) &&
      (error.code === "RESOURCE_NOT_FOUND" ||
        (isByToken() && error.code === "SASL_AUTHENTICATION_FAILED"));
    if (!isGone) {
      await forgetLogin();
      notifyFailure(
        `You are logged out, but the token ${tokenId} stays valid until it expires or is revoked: ${reason(error)}`,
      );
      return;
    }
  }
  await restart();
}
