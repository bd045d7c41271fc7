// The `millrace acls` command for one rule.

import type { AclRule } from "../messages/security/acls.js";
import { resourceText } from "../right-text.js";
import { pasteable } from "./pasteable.js";

/** Returns the command that adds or removes exactly this rule. */
export function aclCommand(verb: "add" | "remove", rule: AclRule): string {
  const { effect, name, operation, patternType, principal, resourceType } = rule;
  const deny = effect === "deny" ? ["--deny"] : [];
  if (resourceType === "everything") {
    return pasteable`millrace acls ${verb} ${principal} everything ${deny}`;
  }
  // Without the option, the command would read the last character as a wildcard.
  const literal = patternType === "literal" && /.\*$/s.test(name) ? ["--literal"] : [];
  return pasteable`millrace acls ${verb} ${principal} ${operation} ${resourceText(rule, String)} ${deny} ${literal}`;
}
