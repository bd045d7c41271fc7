// Rights as people write them for `millrace acls` and `millrace tokens`, and read them in answers.

import type { AclOperation } from "./messages/security/acls.js";
import type { TokenRight } from "./messages/security/tokens.js";

/** Returns the operation that a token's owner needs for a right, which may cover only some keys. */
export const wholeOperation = (operation: TokenRight["operation"]): AclOperation =>
  operation === "writeKeys" ? "write" : operation === "readKeys" ? "read" : operation;

/** Puts a name or a key into quotes if it has a space that a list would hide. Unusual spaces become escapes. */
export const shownName = (name: string): string =>
  /^\s|\s$|\s\s|[^\S ]|\u200b/.test(name)
    ? JSON.stringify(name).replace(
        /[^\S ]|\u200b|(?<= ) /g,
        (space) => `\\u${space.charCodeAt(0).toString(16).padStart(4, "0")}`,
      )
    : name;

/** `topic:orders-*`, `cluster`, `everything`. */
export function resourceText(
  { name, patternType, resourceType }: Pick<TokenRight, "name" | "patternType" | "resourceType">,
  nameText: (name: string) => string = shownName,
): string {
  const ending = patternType === "prefixed" ? "*" : "";
  return name === "" ? resourceType : `${resourceType}:${nameText(name)}${ending}`;
}

/** `read topic:orders-*`, `alter cluster`, `everything`, `write topic:notes keys:user-42/*`. */
export function rightText(right: TokenRight): string {
  const { keyPrefix, operation, resourceType } = right;
  if (resourceType === "everything") {
    return resourceText(right);
  }
  const whole = wholeOperation(operation);
  return `${whole} ${resourceText(right)}${whole === operation ? "" : ` keys:${keyPrefix}*`}`;
}
