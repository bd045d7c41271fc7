// A node proves that it belongs to the cluster, or a user logs in. A failure ends the connection,
// and a login may be renewed; a web page is never a node.

import { MillraceError } from "@millrace/protocol";
import { machineTime } from "@millrace/runtime";
import type { Needs } from "../../broker-services.js";
import { nodeAt } from "../../nodes/refused-nodes.js";
import type { Caller } from "../../requests/caller.js";
import { mechanismFor } from "../../security/cluster-secret.js";
import { type LoginStep, lifetimeOf } from "../../security/login.js";
import type { CallConnection, ConnectionOperation } from "../base/handler.js";

type Services = Needs<"clusterSecret" | "logins" | "nodeId" | "refusedNodes" | "runtime">;

export const authenticate: ConnectionOperation<"authenticate", Services> = {
  authorize: { callers: "anyone" },
  audit: "none",
  quota: "exempt",
  handle(broker, request, { caller }) {
    const { authBytes, mechanism } = request;
    if (mechanism.startsWith("cluster-secret")) {
      const ownProof = proveNode(broker, request, caller);
      return { body: { authBytes: ownProof, sessionLifetimeMs: 0 } };
    }
    const { credentials } = caller;
    credentials.login ??= broker.logins.begin(caller, broker.logins.ownMechanismsFor(caller));
    const answer = (step: LoginStep) => {
      if (step.user === undefined) {
        return { body: { authBytes: step.authBytes, sessionLifetimeMs: 0 } };
      }
      credentials.becomeUser(step.user);
      const sessionLifetimeMs = lifetimeOf(step.user, machineTime(broker.runtime.clock));
      return { body: { authBytes: step.authBytes, sessionLifetimeMs } };
    };
    const step = credentials.login.step(mechanism, authBytes);
    return step instanceof Promise ? step.then(answer) : answer(step);
  },
};

function proveNode(
  { clusterSecret, nodeId, refusedNodes }: Services,
  request: { readonly mechanism: string; readonly authBytes: Uint8Array },
  caller: CallConnection,
): Uint8Array {
  const mechanism = mechanismFor(caller);
  if (request.mechanism !== mechanism || clusterSecret === undefined) {
    throw new MillraceError(
      "UNSUPPORTED_SASL_MECHANISM",
      clusterSecret === undefined
        ? `node ${nodeId} has no cluster secret: start it again with --cluster-secret-file, and all nodes with the same secret`
        : `the only mechanism for nodes is ${mechanism}`,
    );
  }
  const { credentials, remoteAddress } = caller;
  if (credentials.origin !== undefined) {
    throw new MillraceError(
      "SASL_AUTHENTICATION_FAILED",
      "a web page cannot authenticate as a node",
    );
  }
  const { proof } = credentials;
  if (proof === undefined) {
    credentials.proof = clusterSecret.accept(request.authBytes, caller);
    return credentials.proof.nonce;
  }
  const name = nodeAt(remoteAddress);
  try {
    const authBytes = proof.answer(request.authBytes);
    credentials.becomeNode();
    refusedNodes.letIn(name);
    return authBytes;
  } catch (error) {
    refusedNodes.refused(name, error);
    throw error;
  }
}

/**
 * For requests that change who may log in: who finds a token must not outlast it.
 * @throws MillraceError `CLUSTER_AUTHORIZATION_FAILED`
 */
export function assertNoToken({ credentials: { user } }: Caller): void {
  if (user !== undefined && user.loginName !== user.name) {
    throw new MillraceError(
      "CLUSTER_AUTHORIZATION_FAILED",
      "a token login cannot change users, tokens or ACLs: log in with the password",
    );
  }
}
