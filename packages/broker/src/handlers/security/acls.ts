// The cluster's ACLs, and what they mean for one user.

import { allAcls } from "@millrace/controller";
import { type AclRule, rightText } from "@millrace/protocol";
import type { Needs } from "../../broker-services.js";
import { ruleText } from "../../requests/audit-texts.js";
import { clusterResource, onCluster } from "../../requests/authorization.js";
import type { NativeOperation } from "../base/handler.js";
import { assertNoToken } from "./authenticate.js";

type Services = Needs<"callers" | "controller">;

export const describeAcls: NativeOperation<"describeAcls", Services> = {
  authorize: onCluster("describe"),
  audit: "none",
  quota: "time",
  handle: ({ callers: { counted }, controller: { image } }) => ({
    body: {
      isEnforced: counted === "all",
      isUndecided: counted === "denials",
      rules: allAcls(image),
    },
  }),
};

export const alterAcls: NativeOperation<"alterAcls", Services> = {
  authorize: onCluster("alter"),
  audit: ({ create, delete: removed, isEnforced }) => [
    ...create.map((rule) => ruleText("add", rule)),
    ...removed.map((rule) => ruleText("remove", rule)),
    ...(isEnforced === null ? [] : [isEnforced ? "enforce" : "stop enforcing"]),
  ],
  quota: "time",
  async handle(broker, request, { access, caller }) {
    assertNoToken(caller);
    access.demandUnrestrained();
    await broker.controller.submit("alterAcls", request);
    return { body: {} };
  },
};

export const checkAccess: NativeOperation<"checkAccess", Services> = {
  // A user needs no permission to ask about their own access.
  authorize: {
    cluster: "describe",
    whole: ({ principal }) => (principal === null ? [] : [clusterResource]),
  },
  audit: "none",
  quota: "time",
  handle(broker, request, { access }) {
    const { name, operation, resourceType } = request;
    const principal = request.principal ?? access.principal;
    const { counted } = broker.callers;
    if (counted === "none") {
      const reason = "ACLs are not enforced: every client has all permissions";
      return { body: { principal, isAllowed: true, reason } };
    }
    const permissions = broker.callers.permissionsOf(principal);
    const isAllowed = permissions.may(operation, resourceType, name);
    const restraint = broker.callers.accessOf(principal).restraintOn(operation, resourceType, name);
    if (isAllowed && restraint !== undefined) {
      return { body: { principal, isAllowed: false, reason: restraint.reason } };
    }
    if (counted === "denials" && isAllowed && !permissions.isUnbound) {
      const stored = broker.callers.storedPermissionsOf(principal);
      const later = stored.may(operation, resourceType, name)
        ? "one allows it"
        : "none allows it, so `acls enforce` will end that";
      const reason = `ACLs are undecided: none denies it, and ${later}`;
      return { body: { principal, isAllowed, reason } };
    }
    const [decisive] = permissions.reasons(operation, resourceType, name);
    const reason =
      decisive === undefined
        ? "no ACL allows it"
        : `an ACL ${decisive.effect === "allow" ? "allows" : "denies"} it: ${sentenceOf(decisive)}`;
    return { body: { principal, isAllowed, reason } };
  },
};

/** As `millrace acls` writes it. */
const sentenceOf = (rule: AclRule): string =>
  `${rule.principal === "*" ? "everyone" : rule.principal} ${rightText(rule)}`;
