// Begins and ends a login. All tabs of the browser share a stored one.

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
import { SESSION_KEY, storedSession } from "../data/session.js";
import { store } from "../data/stored.js";
import { notify } from "../ui/bits.js";

export const SESSION_HOURS = 12;
/** Tokens need a controller, and the dashboard must also open without one. */
const TOKEN_TIMEOUT_MS = 4_000;

let isTyped = false;

/** Returns whether the page acts with its stored token, which may not change users, tokens or ACLs. */
export const isByToken = (): boolean => userName.value !== undefined && !isTyped;

addEventListener("storage", ({ key }) => {
  if (key?.endsWith(SESSION_KEY) === true) {
    location.reload();
  }
});

/** Drops a token that has expired or was revoked, and starts anew: the broker may need no login. */
export function forgetRefusedSession(): void {
  if (isByToken()) {
    store(SESSION_KEY, "");
    location.reload();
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
  await connectAs({ token });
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
      notify(`You are logged out, but the token ${tokenId} was not revoked: ${reason(error)}`);
      userName.value = undefined;
      isLoginNeeded.value = true;
      await switchTo(connect());
      return;
    }
  }
  // A reload drops the password and everything that the page has read.
  location.reload();
}
