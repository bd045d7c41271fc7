// ACLs: who may do what. Kafka's model without hosts.

import {
  array,
  boolean,
  type Infer,
  map,
  nullable,
  oneOf,
  optional,
  sparse,
  text,
} from "../../schema.js";

const PRINCIPAL_LENGTH_MAX = 200;
const RULES_MAX = 1_000;

/** In the order of Kafka's `AclOperation`, whose numbers begin with "all" at 2. */
export const aclOperations = [
  "all",
  "read",
  "write",
  "create",
  "delete",
  "alter",
  "describe",
  "clusterAction",
  "describeConfigs",
  "alterConfigs",
  "idempotentWrite",
] as const;

export const aclOperation = oneOf(...aclOperations);

/** "everything": every operation on all there is. Nothing takes that back but deleting the rule. */
export const aclResourceType = oneOf(
  "topic",
  "group",
  "cluster",
  "transactionalId",
  "everything",
  "subject",
);

const principal = text(PRINCIPAL_LENGTH_MAX);

export const aclRule = map({
  /** A user; "*": all; "ANONYMOUS": clients that have not logged in. */
  principal,
  /** "deny" wins over every "allow". */
  effect: oneOf("allow", "deny"),
  operation: aclOperation,
  resourceType: aclResourceType,
  /** "prefixed": all whose name begins with `name`. */
  patternType: oneOf("literal", "prefixed"),
  /** "*": all of this type. "" for the cluster and for everything. */
  name: text(249),
});

/**
 * The operation that an ACL allows or denies: "read", "write", "alter" and the others of Kafka's
 * model.
 */
export type AclOperation = Infer<typeof aclOperation>;
/** The resource type of an ACL; "everything" makes a superuser. */
export type AclResourceType = Infer<typeof aclResourceType>;
/** Allows a user an operation on a resource, or denies it. A deny overrides an allow. */
export type AclRule = Infer<typeof aclRule>;

export const describeAclsRequest = map({});

export const describeAclsResponse = map({
  /** Whether a client may do only what a rule allows. */
  isEnforced: boolean,
  /** Logins are required, and no operator has turned ACLs on or off. Only the rules that deny count. */
  isUndecided: sparse<boolean | undefined>(boolean, undefined),
  /** By principal. */
  rules: array(aclRule),
});

export const alterAclsRequest = map({
  /** Those that are there already stay as they are. */
  create: array(aclRule, RULES_MAX),
  /** Those that are not there are gone already. */
  delete: array(aclRule, RULES_MAX),
  /** null: as it was. */
  isEnforced: optional(nullable(boolean), null),
});

export const alterAclsResponse = map({});

export const checkAccessRequest = map({
  /** null: the caller. */
  principal: nullable(principal),
  operation: aclOperation,
  resourceType: aclResourceType,
  name: text(249),
});

export const checkAccessResponse = map({
  principal,
  isAllowed: boolean,
  /** Why, for people. */
  reason: text(),
});
