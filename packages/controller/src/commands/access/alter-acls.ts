// Creating and deleting ACLs, and whether they count. A request takes effect completely or not at
// all.

import type { AclRule } from "@millrace/protocol";
import { topicNameProblem } from "@millrace/protocol";
import type { MetadataImage } from "../../image/metadata-image.js";
import type { MetadataRecord } from "../../image/metadata-record.js";
import {
  aclPrincipals,
  aclRecord,
  aclText,
  areAclsEnforced,
  EVERYONE,
  enforcementRecords,
  isAdministrator,
  operationsOn,
  storedAcls,
} from "../../security/acls.js";
import { mayNameUser } from "../../security/users.js";
import { type CommandContext, type CommandOutcome, refusal } from "../command.js";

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
  // Only the principals that the request names are read, so a small change stays cheap.
  const changed: Changed = new Map();
  const textsOf = (principal: string): Set<string> => {
    const texts = changed.get(principal) ?? new Set(storedAcls(image, principal)?.values());
    changed.set(principal, texts);
    return texts;
  };
  for (const rule of gone) {
    textsOf(rule.principal).delete(aclText(rule));
  }
  const records = [...changed].flatMap(([principal, texts]) => removals(image, principal, texts));
  for (const rule of create) {
    const [texts, text] = [textsOf(rule.principal), aclText(rule)];
    if (!texts.has(text)) {
      texts.add(text);
      records.push(aclRecord(rule.principal, randomUuid(), text));
    }
  }
  const principals = [...new Set([...aclPrincipals(image), ...changed.keys()])];
  const excess = create.length > 0 ? excessOf(image, principals, changed) : undefined;
  if (excess !== undefined) {
    return refusal("POLICY_VIOLATION", excess);
  }
  const willCount = isEnforced ?? areAclsEnforced(image);
  if (willCount && !principals.some((name) => isAdministrator(image, name, changed.get(name)))) {
    return refusal(
      "POLICY_VIOLATION",
      "this change would leave no superuser; add one first: millrace acls add NAME everything",
    );
  }
  const decision = isEnforced === null ? [] : enforcementRecords(image, isEnforced);
  return { ok: true, records: [...records, ...decision], response: {} };
}

/** The `aclText` of each rule that a principal will have, for the principals that a request names. */
type Changed = Map<string, Set<string>>;

/** Returns the records that remove the principal's rules, except those with these texts. */
function removals(
  image: MetadataImage,
  principal: string,
  kept: ReadonlySet<string>,
): MetadataRecord[] {
  return [...(storedAcls(image, principal) ?? [])]
    .filter(([, text]) => !kept.has(text))
    .map(([key]) => aclRecord(principal, key, null));
}

function excessOf(
  image: MetadataImage,
  principals: readonly string[],
  changed: Changed,
): string | undefined {
  let total = 0;
  for (const principal of principals) {
    const count = (changed.get(principal) ?? storedAcls(image, principal))?.size ?? 0;
    if (count > PRINCIPAL_RULES_MAX) {
      return `${principal} would have more than ${PRINCIPAL_RULES_MAX} ACLs: use one ACL with a prefix for similar names`;
    }
    total += count;
  }
  return total > RULES_MAX ? `a cluster has at most ${RULES_MAX} ACLs` : undefined;
}

function topicPatternProblem({ name, patternType }: AclRule): string | undefined {
  if (patternType === "literal" && /.\*|\*./.test(name)) {
    return `no topic is called ${name}: for all whose name begins like this, make the pattern prefixed, without the *`;
  }
  // A prefix may be "." or "..", which no whole name is.
  const isLegal = name === EVERYONE || (patternType === "prefixed" && /^\.\.?$/.test(name));
  const problem = isLegal ? undefined : topicNameProblem(name);
  return problem && `the ACL for ${JSON.stringify(name)} would match no topic: its name ${problem}`;
}

function ruleProblem(rule: AclRule): string | undefined {
  const { effect, name, operation, patternType, principal, resourceType } = rule;
  if (!mayNameUser(principal)) {
    return `the principal of an ACL is one user, * for all, or ANONYMOUS; got ${JSON.stringify(principal)}`;
  }
  const isNamed = resourceType !== "cluster" && resourceType !== "everything";
  if (isNamed !== name.length > 0 || (!isNamed && patternType !== "literal")) {
    return isNamed ? `the ACL names no ${resourceType}` : `${resourceType} has no name`;
  }
  if (patternType === "prefixed" && name === EVERYONE) {
    return "* already matches all names: the pattern must be literal";
  }
  const unmatched = resourceType === "topic" ? topicPatternProblem(rule) : undefined;
  if (unmatched !== undefined) {
    return unmatched;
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
