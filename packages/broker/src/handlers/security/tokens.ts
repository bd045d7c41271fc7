// Tokens that act for users.

import { findToken, tokens } from "@millrace/controller";
import { MillraceError, rightText } from "@millrace/protocol";
import type { Needs } from "../../broker-services.js";
import { clusterResource, onCluster } from "../../requests/authorization.js";
import type { NativeOperation } from "../base/handler.js";
import { assertNoToken } from "./authenticate.js";
import { verifierToKeep } from "./users.js";

type Services = Needs<"controller" | "logins" | "runtime">;

export const createToken: NativeOperation<"createToken", Services> = {
  // A user needs no permission for a token of their own.
  authorize: {
    cluster: "alter",
    whole: ({ owner }) => (owner === null ? [] : [clusterResource]),
  },
  audit: ({ owner, rights, tokenId }) => [
    `${tokenId}${owner === null ? "" : ` for ${owner}`}`,
    ...(rights ?? []).map(rightText),
  ],
  quota: "time",
  async handle(broker, request, { access, caller }) {
    assertNoToken(caller);
    if ((request.owner ?? access.principal) !== access.principal) {
      access.demandUnrestrained();
    }
    const { user } = caller.credentials;
    if (user?.stored === "") {
      throw new MillraceError(
        "CLUSTER_AUTHORIZATION_FAILED",
        "a login by an identity provider or a certificate cannot create tokens, which would outlast it: log in as a user with a password",
      );
    }
    // Its connection is closed within seconds. A token would outlast that.
    if (user !== undefined && !broker.logins.isCurrent(user)) {
      throw new MillraceError(
        "CLUSTER_AUTHORIZATION_FAILED",
        `${user.name} was deleted or has a new password since this login: log in again`,
      );
    }
    const owner = request.owner ?? user?.name;
    if (owner === undefined) {
      throw new MillraceError(
        "INVALID_REQUEST",
        "say which user the token acts for: this connection has not logged in",
      );
    }
    const verifier = verifierToKeep(request.verifier);
    const created = await broker.controller.submit("createToken", { ...request, owner, verifier });
    return { body: { ...created, endsWithPassword: request.endsWithPassword === true } };
  },
};

export const revokeToken: NativeOperation<"revokeToken", Services> = {
  // The handler lets a user revoke their own tokens.
  authorize: { cluster: "alter" },
  audit: ({ tokenId }) => [tokenId],
  quota: "time",
  async handle(broker, request, { access, caller }) {
    const { user } = caller.credentials;
    // A restricted token may be shared by visitors, who must not end it for each other.
    const isLogout = user?.loginName === request.tokenId && user.rights === null;
    if (!isLogout) {
      assertNoToken(caller);
    }
    if (findToken(broker.controller.image, request.tokenId)?.owner !== access.principal) {
      access.demand([{ type: "cluster", name: "" }]);
      access.demandUnrestrained();
    }
    await broker.controller.submit("revokeToken", request);
    return { body: {} };
  },
};

export const describeTokens: NativeOperation<"describeTokens", Services> = {
  authorize: onCluster("describe"),
  audit: "none",
  quota: "time",
  handle(broker) {
    const nowMs = broker.runtime.clock.nowMs();
    const current = tokens(broker.controller.image).filter(
      ({ expiresAtMs }) => expiresAtMs > nowMs,
    );
    const listed = current.map((token) => ({
      ...token,
      rights: token.rights?.map((right) => ({ keyPrefix: null, ...right })) ?? null,
    }));
    return { body: { tokens: listed.sort((a, b) => a.createdAtMs - b.createdAtMs) } };
  },
};
