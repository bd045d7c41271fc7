// The cluster's users. No response contains a password verifier.

import { toBase64 } from "@millrace/client-core";
import { type PasswordVerifier, userNames } from "@millrace/controller";
import type { RequestOf } from "@millrace/protocol";
import type { Needs } from "../../broker-services.js";
import { onCluster } from "../../requests/authorization.js";
import { type NativeOperation, wireResult } from "../base/handler.js";
import { assertNoToken } from "./authenticate.js";

type Services = Needs<"controller">;

export const describeUsers: NativeOperation<"describeUsers", Services> = {
  authorize: onCluster("describe"),
  audit: "none",
  quota: "time",
  handle: (broker) => ({
    body: { users: userNames(broker.controller.image).map((name) => ({ name })) },
  }),
};

type WireVerifier = RequestOf<"createToken">["verifier"];

/** In base64, as the metadata have it. */
export const verifierToKeep = (
  verifier: WireVerifier,
  sha512?: WireVerifier,
): PasswordVerifier => ({
  salt: toBase64(verifier.salt),
  iterations: verifier.iterations,
  storedKey: toBase64(verifier.storedKey),
  serverKey: toBase64(verifier.serverKey),
  ...(sha512 && { sha512: verifierToKeep(sha512) }),
});

export const alterUsers: NativeOperation<"alterUsers", Services> = {
  authorize: onCluster("alter"),
  audit: ({ users }) => users.map(({ change, name }) => `${change} user:${name}`),
  quota: "time",
  async handle(broker, request, { access, caller }) {
    assertNoToken(caller);
    access.demandUnrestrained();
    const users = request.users.map(({ change, name, sha512, verifier }) => ({
      name,
      change,
      verifier: verifier && verifierToKeep(verifier, sha512),
    }));
    const altered = await broker.controller.submit("alterUsers", { users });
    return { body: { users: altered.map((user) => ({ name: user.name, ...wireResult(user) })) } };
  },
};
