// Creating and deleting ACLs, and whether they count. A request takes effect completely or not at
// all.

import type { AclRule } from "@millrace/protocol";
import type { MetadataImage } from "../image/metadata-image.js";
import type { MetadataRecord } from "../image/metadata-record.js";
import {
  aclRecord,
  aclText,
  administrators,
  allAcls,
  areAclsEnforced,
  EVERYONE,
  enforcementRecord,
  operationsOn,
  storedAcls,
} from "../security/acls.js";
import { type CommandContext, type CommandOutcome, refusal } from "./command.js";

/** Every node keeps all of them in memory. */
const RULES_MAX = 20_000;
/** The maximum number of ACLs per principal, because each change copies them. */
const PRINCIPAL_RULES_MAX = 1_000;

export interface AlterAclsRequest {
  readonly create: readonly AclRule[];
  readonly delete: readonly AclRule[];
  /** null: as it was. */
  readonly isEnforced: boolean | null;
}

export function alterAcls(
  image: MetadataImage,
  { create, delete: gone, isEnforced }: AlterAclsRequest,
  { randomUuid }: CommandContext,
): CommandOutcome<Record<string, never>> {
  const problem = create.map(ruleProblem).find((found) => found !== undefined);
  if (problem !== undefined) {
    return refusal("INVALID_REQUEST", problem);
  }
  const before = allAcls(image);
  const rules = new Map(before.map((rule) => [keyOf(rule), rule]));
  const records: MetadataRecord[] = [];
  for (const rule of gone) {
    if (rules.delete(keyOf(rule))) {
      records.push(...removal(image, rule));
    }
  }
  for (const rule of create) {
    if (!rules.has(keyOf(rule))) {
      rules.set(keyOf(rule), rule);
      records.push(aclRecord(rule.principal, randomUuid(), aclText(rule)));
    }
  }
  const excess = excessOf([...rules.values()]);
  if (create.length > 0 && excess !== undefined) {
    return refusal("POLICY_VIOLATION", excess);
  }
  const willCount = isEnforced ?? areAclsEnforced(image);
  if (willCount && administrators(image, [...rules.values()]).size === 0) {
    return refusal(
      "POLICY_VIOLATION",
      "this change would leave no superuser; add one first: millrace acls add NAME everything",
    );
  }
  if (willCount !== areAclsEnforced(image)) {
    records.push(enforcementRecord(willCount));
  }
  return { ok: true, records, response: {} };
}

const keyOf = (rule: AclRule): string => `${aclText(rule)} ${rule.principal}`;

function removal(image: MetadataImage, rule: AclRule): MetadataRecord[] {
  const { principal } = rule;
  return [...(storedAcls(image, principal) ?? [])]
    .filter(([, text]) => text === aclText(rule))
    .map(([key]) => aclRecord(principal, key, null));
}

function excessOf(rules: readonly AclRule[]): string | undefined {
  const counts = new Map<string, number>();
  for (const { principal } of rules) {
    counts.set(principal, (counts.get(principal) ?? 0) + 1);
  }
  const [most] = [...counts].find(([, count]) => count > PRINCIPAL_RULES_MAX) ?? [];
  if (most !== undefined) {
    return `${most} would have more than ${PRINCIPAL_RULES_MAX} ACLs: use one ACL with a prefix for similar names`;
  }
  return rules.length > RULES_MAX ? `a cluster has at most ${RULES_MAX} ACLs` : undefined;
}

function ruleProblem(rule: AclRule): string | undefined {
  const { effect, name, operation, patternType, principal, resourceType } = rule;
  if (!/^[^\p{C}]{1,200}$/u.test(principal)) {
    return "the principal of an ACL is a user, * for all, or ANONYMOUS";
  }
  const isNamed = resourceType !== "cluster" && resourceType !== "everything";
  if (isNamed !== name.length > 0 || (!isNamed && patternType !== "literal")) {
    return isNamed ? `the ACL names no ${resourceType}` : `${resourceType} has no name`;
  }
  if (patternType === "prefixed" && name === EVERYONE) {
    return "* already matches all names: the pattern must be literal";
  }
  if (resourceType === "topic" && patternType === "literal" && /.\*|\*./.test(name)) {
    return `no topic is called ${name}: for all whose name begins like this, make the pattern prefixed, without the *`;
  }
  if (resourceType === "everything") {
    return operation === "all" && effect === "allow"
      ? undefined
      : "only all operations together can be allowed on everything; to deny them, delete the user's ACLs";
  }
  return operation === "all" || operationsOn[resourceType].includes(operation)
    ? undefined
    : `${operation} is nothing to do with a ${resourceType}; there are ${operationsOn[resourceType].join(", ")}`;
}
