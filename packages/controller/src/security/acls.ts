// The cluster's ACLs. Like users they are entries of the cluster's own configuration, which no
// request shows. Each principal has a resource of its own, so that a change touches only its rules,
// and readers see by the map's identity that there was one.

import { type AclOperation, type AclResourceType, type AclRule, tuple } from "@millrace/protocol";
import { configResourceKey, type MetadataImage } from "../image/metadata-image.js";
import type { MetadataRecord } from "../image/metadata-record.js";
import { anyText, openEnum, parseEntry } from "./stored-entry.js";
import { storedVerifier } from "./users.js";

const RESOURCE = "acls";
const ENFORCED_KEY = "enforced";
const PREFIX = `${RESOURCE}:`;
const KEY_PREFIX = configResourceKey("cluster", PREFIX);
const RESOURCE_KEY = configResourceKey("cluster", RESOURCE);

/** Clients that have not logged in, as Kafka calls them. */
export const ANONYMOUS = "ANONYMOUS";
/** Rules of this principal apply to all. */
export const EVERYONE = "*";

const configs = ["describeConfigs", "alterConfigs"] as const;

/** The operations of each resource type, besides "all". */
export const operationsOn: { readonly [T in AclResourceType]: readonly AclOperation[] } = {
  topic: ["read", "write", "create", "delete", "alter", "describe", ...configs],
  group: ["read", "delete", "describe", ...configs],
  cluster: ["create", "alter", "describe", "clusterAction", "idempotentWrite", ...configs],
  transactionalId: ["write", "describe"],
  subject: ["read", "write", "delete", "describe", ...configs],
  everything: [],
};

/** Whether rules count. If not, every client may do everything. */
export const areAclsEnforced = (image: MetadataImage): boolean =>
  image.configs.get(RESOURCE_KEY)?.has(ENFORCED_KEY) === true;

/** A principal's rules as they are stored: another map after each change of them. */
export const storedAcls = (
  image: MetadataImage,
  principal: string,
): ReadonlyMap<string, string> | undefined => image.configs.get(KEY_PREFIX + principal);

export const parseAcls = (
  principal: string,
  stored: ReadonlyMap<string, string> | undefined,
): readonly AclRule[] => [...(stored?.values() ?? [])].map((text) => parse(principal, text));

/** By principal, in alphabetical order. */
export function allAcls(image: MetadataImage): readonly AclRule[] {
  const principals = [...image.configs.keys()]
    .filter((key) => key.startsWith(KEY_PREFIX))
    .map((key) => key.slice(KEY_PREFIX.length));
  return principals.sort().flatMap((name) => parseAcls(name, storedAcls(image, name)));
}

export const isForEverything = ({ resourceType }: Pick<AclRule, "resourceType">): boolean =>
  resourceType === "everything";

/** Users who may do everything. */
export const administrators = (
  image: MetadataImage,
  rules: readonly AclRule[] = allAcls(image),
): ReadonlySet<string> =>
  new Set(
    rules
      .filter((rule) => isForEverything(rule) && storedVerifier(image, rule.principal))
      .map(({ principal }) => principal),
  );

/** Two rules that say the same have the same text. */
export const aclText = (rule: AclRule): string =>
  JSON.stringify([rule.effect, rule.operation, rule.resourceType, rule.patternType, rule.name]);

const ruleSchema = tuple({
  effect: openEnum<AclRule["effect"]>(),
  operation: openEnum<AclOperation>(),
  resourceType: openEnum<AclResourceType>(),
  patternType: openEnum<AclRule["patternType"]>(),
  name: anyText,
});

const parse = (principal: string, text: string): AclRule => ({
  principal,
  ...parseEntry(ruleSchema, text, `an ACL of ${principal}`),
});

/** Returns the resource type of the ACL that a record stores, if it stores one. */
export const storedAclType = ({ kind, body }: MetadataRecord): AclResourceType | undefined =>
  kind === "config" &&
  body.value !== null &&
  body.resourceType === "cluster" &&
  body.resourceName.startsWith(PREFIX)
    ? parse(body.resourceName.slice(PREFIX.length), body.value).resourceType
    : undefined;

/** `text` null: the rule goes. */
export const aclRecord = (principal: string, key: string, text: string | null): MetadataRecord => ({
  kind: "config",
  body: { resourceType: "cluster", resourceName: PREFIX + principal, key, value: text },
});

export const enforcementRecord = (isEnforced: boolean): MetadataRecord => ({
  kind: "config",
  body: {
    resourceType: "cluster",
    resourceName: RESOURCE,
    key: ENFORCED_KEY,
    value: isEnforced ? "true" : null,
  },
});

/** All rules of one that is gone: who gets the name later shall not get the rights. */
export const forgottenAcls = (image: MetadataImage, principal: string): MetadataRecord[] =>
  [...(storedAcls(image, principal)?.keys() ?? [])].map((key) => aclRecord(principal, key, null));
