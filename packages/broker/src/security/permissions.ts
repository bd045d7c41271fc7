// A principal's permissions, from its ACLs, in Kafka's model. Denied by default, and a rule that
// denies wins over all that allow. Sets of operations are bits, numbered as Kafka numbers them.
// Pure.

import { textBytes } from "@millrace/client-core";
import { isForEverything, operationsOn } from "@millrace/controller";
import {
  type AclOperation,
  type AclResourceType,
  type AclRule,
  aclOperations,
  type TokenRight,
  wholeOperation,
} from "@millrace/protocol";

/** Kafka's number of "all", the first operation. */
const FIRST_OPERATION = 2;
/** Answers that are remembered for each type of resource. */
const DECIDED_MAX = 10_000;

export const bitOf = (operation: AclOperation): number =>
  1 << (FIRST_OPERATION + aclOperations.indexOf(operation));

const bitsOf = (...operations: readonly AclOperation[]): number =>
  operations.reduce((bits, operation) => bits | bitOf(operation), 0);

/** All that can be done with a resource. */
export const everyOperationOn = (type: AclResourceType): number => bitsOf(...operationsOn[type]);

const expanded = (type: AclResourceType, operation: AclOperation): number =>
  operation === "all" ? everyOperationOn(type) : bitOf(operation);

const CREATE = bitOf("create");
const WRITE = bitOf("write");
const DESCRIBE = bitOf("describe");
const DESCRIBE_CONFIGS = bitOf("describeConfigs");
const ALTER_CONFIGS = bitOf("alterConfigs");
const IDEMPOTENT_WRITE = bitOf("idempotentWrite");
/** Each of these operations implies describing the resource and its configuration. */
const showing = bitsOf("describe", "read", "write", "delete", "alter");

const withImplied = (allowed: number): number =>
  allowed |
  ((allowed & showing) === 0 ? 0 : DESCRIBE | DESCRIBE_CONFIGS) |
  ((allowed & ALTER_CONFIGS) === 0 ? 0 : DESCRIBE_CONFIGS);

/** Returns the operations that one ACL allows or denies there. */
function effectOf(rule: AclRule, type: AclResourceType, name: string): number {
  const { effect, operation, patternType, resourceType } = rule;
  const isAllowing = effect === "allow";
  const bits = expanded(resourceType, operation);
  if (isForEverything(rule)) {
    return everyOperationOn(type);
  }
  if (resourceType !== type) {
    const createsTopics = type === "topic" && resourceType === "cluster" ? bits & CREATE : 0;
    const writes = type === "cluster" && resourceType === "topic" && (bits & WRITE) !== 0;
    return isAllowing ? createsTopics | (writes ? IDEMPOTENT_WRITE : 0) : 0;
  }
  const isMatching =
    patternType === "prefixed" ? name.startsWith(rule.name) : ["*", name].includes(rule.name);
  return isMatching ? (isAllowing ? withImplied(bits) : bits) : 0;
}

interface Effects {
  allow: number;
  deny: number;
}

/** The rules for one type of resource, by name. */
class RulesByName {
  readonly #literal = new Map<string, Effects>();
  readonly #prefixed = new Map<string, Effects>();
  /** The lengths of the prefixes, so that only these are looked up. */
  readonly #lengths = new Set<number>();
  /** The operations that some ACL allows on some resource. */
  allowedSomewhere = 0;

  add({ effect, name, patternType, operation, resourceType }: AclRule): void {
    const isForAll = patternType === "literal" && name === "*";
    const isPrefix = patternType === "prefixed" || isForAll;
    const key = isForAll ? "" : name;
    const byName = isPrefix ? this.#prefixed : this.#literal;
    const effects = byName.get(key) ?? { allow: 0, deny: 0 };
    effects[effect] |= expanded(resourceType, operation);
    byName.set(key, effects);
    if (isPrefix) {
      this.#lengths.add(key.length);
    }
    if (effect === "allow") {
      this.allowedSomewhere |= effects.allow;
    }
  }

  find(name: string): Effects {
    const found = { allow: 0, deny: 0 };
    const add = (effects: Effects | undefined): void => {
      found.allow |= effects?.allow ?? 0;
      found.deny |= effects?.deny ?? 0;
    };
    add(this.#literal.get(name));
    for (const length of this.#lengths) {
      if (length <= name.length) {
        add(this.#prefixed.get(name.slice(0, length)));
      }
    }
    return found;
  }
}

export class Permissions {
  /** Rules do not bind it. */
  readonly isUnbound: boolean;
  readonly #rules: readonly AclRule[];
  readonly #byType = new Map<AclResourceType, RulesByName>();
  readonly #decided = new Map<AclResourceType, Map<string, number>>();

  /** @param rules the principal's own, and those for all */
  constructor(rules: readonly AclRule[]) {
    this.#rules = rules;
    this.isUnbound = rules.some(isForEverything);
    for (const rule of rules) {
      const byName = this.#byType.get(rule.resourceType) ?? new RulesByName();
      byName.add(rule);
      this.#byType.set(rule.resourceType, byName);
    }
  }

  /** The operations that are allowed, as bits. */
  on(type: AclResourceType, name: string): number {
    const known = this.#decided.get(type)?.get(name);
    if (known !== undefined) {
      return known;
    }
    const bits = this.#decide(type, name);
    const decided = this.#decided.get(type) ?? new Map<string, number>();
    if (decided.size >= DECIDED_MAX) {
      decided.clear();
    }
    this.#decided.set(type, decided.set(name, bits));
    return bits;
  }

  may(operation: AclOperation, type: AclResourceType, name: string): boolean {
    const wanted = expanded(type, operation);
    return this.isUnbound || (wanted !== 0 && (this.on(type, name) & wanted) === wanted);
  }

  /** The rules that decide about it, those that deny first. */
  reasons(operation: AclOperation, type: AclResourceType, name: string): readonly AclRule[] {
    const wanted = expanded(type, operation);
    return this.#rules
      .filter((rule) => (effectOf(rule, type, name) & wanted) !== 0)
      .sort((one, other) => other.effect.localeCompare(one.effect));
  }

  #decide(type: AclResourceType, name: string): number {
    const { allow, deny } = this.#byType.get(type)?.find(name) ?? { allow: 0, deny: 0 };
    return withImplied(allow | this.#fromOthers(type)) & ~deny;
  }

  /**
   * Permission to create topics in the cluster covers each topic; permission to write to any topic
   * covers producer ids.
   */
  #fromOthers(type: AclResourceType): number {
    if (type === "topic") {
      return this.on("cluster", "") & CREATE;
    }
    const writes = (this.#byType.get("topic")?.allowedSomewhere ?? 0) & WRITE;
    return type === "cluster" && writes !== 0 ? IDEMPOTENT_WRITE : 0;
  }
}

/** `readKeys` only shows its topic here, so that each operation which ignores keys refuses it. */
const ruleOf = ({ keyPrefix: _, operation, ...resource }: TokenRight): AclRule => ({
  principal: "",
  effect: "allow",
  operation: operation === "readKeys" ? "describe" : wholeOperation(operation),
  ...resource,
});

/**
 * Returns the prefixes of which each key that a token writes needs one; undefined when any key is
 * allowed.
 */
export function writtenKeys(
  rights: readonly TokenRight[],
  topic: string,
): readonly Uint8Array[] | undefined {
  const writing = rights.filter((right) => (effectOf(ruleOf(right), "topic", topic) & WRITE) !== 0);
  return writing.every(({ operation }) => operation === "writeKeys")
    ? writing.map(({ keyPrefix }) => textBytes(keyPrefix ?? ""))
    : undefined;
}

/** Returns a token's rights `readKeys` on the topic. */
export const keyReadRights = (rights: readonly TokenRight[], topic: string): TokenRight[] =>
  rights.filter(
    (right) => right.operation === "readKeys" && effectOf(ruleOf(right), "topic", topic) !== 0,
  );

/** Whether the key begins with the right's prefix. A right without a prefix covers no key. */
export const coversKey = ({ keyPrefix }: TokenRight, key: Uint8Array): boolean =>
  typeof keyPrefix === "string" && textBytes(keyPrefix).every((byte, at) => key[at] === byte);

const ofTokens = new WeakMap<readonly TokenRight[], Permissions>();

/** Returns the permissions that the token names, whether or not its owner has them. */
export function permissionsOfToken(rights: readonly TokenRight[]): Permissions {
  return ofTokens.getOrInsertComputed(rights, () => new Permissions(rights.map(ruleOf)));
}

/**
 * Returns a token's effective permissions, which never exceed its owner's. @param owner undefined:
 * it may do everything
 */
export function narrowed(
  owner: Pick<Permissions, "may" | "on"> | undefined,
  rights: readonly TokenRight[],
): Pick<Permissions, "may" | "on"> {
  const own = permissionsOfToken(rights);
  return {
    may: (...wish) => own.may(...wish) && owner?.may(...wish) !== false,
    on: (type, name) => {
      const all = everyOperationOn(type);
      return (own.isUnbound ? all : own.on(type, name)) & (owner?.on(type, name) ?? all);
    },
  };
}
