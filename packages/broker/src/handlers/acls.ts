// The cluster's ACLs, and what they mean for one user.

import { allAcls, areAclsEnforced } from "@millrace/controller";
import { type AclRule, rightText } from "@millrace/protocol";
import { assertNoToken } from "./authenticate.js";
import type { Handler } from "./handler.js";

export const describeAcls: Handler<"describeAcls"> = ({ controller: { image } }) => ({
  body: { isEnforced: areAclsEnforced(image), rules: allAcls(image) },
});

export const alterAcls: Handler<"alterAcls"> = async (broker, request, { connection }) => {
  assertNoToken(connection);
  await broker.controller.submit("alterAcls", request);
  return { body: {} };
};

export const checkAccess: Handler<"checkAccess"> = (broker, request, { access }) => {
  const { name, operation, resourceType } = request;
  const principal = request.principal ?? access.principal;
  if (!areAclsEnforced(broker.controller.image)) {
    const reason = "access rules are not enforced: every client may do everything";
    return { body: { principal, isAllowed: true, reason } };
  }
  const permissions = broker.callers.permissionsOf(principal);
  const isAllowed = permissions.may(operation, resourceType, name);
  const [decisive] = permissions.reasons(operation, resourceType, name);
  const reason =
    decisive === undefined
      ? "no rule allows it"
      : `a rule ${decisive.effect === "allow" ? "allows" : "denies"} it: ${sentenceOf(decisive)}`;
  return { body: { principal, isAllowed, reason } };
};

/** As `millrace acls` writes it. */
const sentenceOf = (rule: AclRule): string =>
  `${rule.principal === "*" ? "everyone" : rule.principal} ${rightText(rule)}`;
