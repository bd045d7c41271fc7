// ACLs as people write them: `read topic:orders-*`. Pure.

import {
  type AclOperation,
  type AclRule,
  aclOperations,
  type TokenRight,
} from "@millrace/protocol";
import { usageError } from "../../cli-error.js";

type Resource = Pick<AclRule, "resourceType" | "patternType" | "name">;

const types = ["topic", "group", "transactionalId", "subject"] as const;
const forms = "topic:NAME, group:NAME, subject:NAME, cluster or everything; a name may end with *";

/**
 * @param isLiteral a `*` at the end belongs to the name
 * @throws CliError
 */
export function parseResource(text: string, isLiteral = false): Resource {
  if (text === "cluster" || text === "everything") {
    return { resourceType: text, patternType: "literal", name: "" };
  }
  const at = text.indexOf(":");
  const resourceType = types.find((type) => type === text.slice(0, at));
  const name = text.slice(at + 1);
  if (resourceType === undefined || name === "") {
    throw usageError(`${JSON.stringify(text)} is not a resource: write ${forms}`);
  }
  if (isLiteral && name === "*") {
    throw usageError("the name * stands for all names in an ACL, so it cannot be --literal");
  }
  const isPrefix = !isLiteral && name.length > 1 && name.endsWith("*");
  return isPrefix
    ? { resourceType, patternType: "prefixed", name: name.slice(0, -1) }
    : { resourceType, patternType: "literal", name };
}

/** @throws CliError */
export function parseOperations(text: string): readonly AclOperation[] {
  return text.split(",").map((word) => {
    const operation = aclOperations.find((known) => known === word.trim());
    if (operation === undefined) {
      throw usageError(
        `${JSON.stringify(word)} is not an operation: expected one of ${aclOperations.join(", ")}`,
      );
    }
    return operation;
  });
}

/** `[OPERATIONS] RESOURCE`: everything needs no operations. @throws CliError */
export function parseRight(
  words: readonly string[],
  isLiteral = false,
): readonly (Resource & {
  readonly operation: AclOperation;
})[] {
  const [first = "", second, ...rest] = words;
  if (rest.length > 0) {
    throw usageError("too many words: write OPERATIONS RESOURCE, as in read,write topic:orders");
  }
  const resource = parseResource(second ?? first, isLiteral);
  if (second === undefined && resource.resourceType !== "everything") {
    throw usageError(`say what may be done, as in: read ${first}`);
  }
  const operations = second === undefined ? (["all"] as const) : parseOperations(first);
  return operations.map((operation) => ({ ...resource, operation }));
}

/**
 * As `parseRight`, in one text; `write topic:notes keys:user-42/*` narrows the keys of records.
 * @throws CliError
 */
export function parseTokenRight(text: string): readonly TokenRight[] {
  const [, right = text, keys] = /^(.*\S)\s+keys:(.+)$/.exec(text.trim()) ?? [];
  const rights = parseRight(right.trim().split(/\s+/));
  if (keys === undefined) {
    return rights;
  }
  return rights.map(({ operation, ...resource }) => {
    const takesKeys = resource.resourceType === "topic" && ["read", "write"].includes(operation);
    if (!takesKeys || !/^[^*]+\*$/.test(keys)) {
      throw usageError(
        "keys narrow what is written to topics or read from them, by a prefix that ends with *: read,write topic:notes keys:user-42/*",
        "To share exactly one key, sign a link for it.",
      );
    }
    const keyPrefix = keys.slice(0, -1);
    return { ...resource, operation: operation === "read" ? "readKeys" : "writeKeys", keyPrefix };
  });
}
