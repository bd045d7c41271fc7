// Translates between Millrace's ACLs and Kafka's, and finds those that match a filter of Kafka's.

import { aclPrincipals, type MetadataImage, parseAcls, storedAcls } from "@millrace/controller";
import type { RequestOf } from "@millrace/kafka-protocol";
import { type AclRule, aclOperations, MillraceError } from "@millrace/protocol";
import type { Steps } from "../../requests/caller.js";
import { NAME_LENGTH_MAX, PRINCIPAL_LENGTH_MAX } from "../translation/text-limits.js";

/** "Any" in filters, in all of Kafka's enumerations. */
const ANY = 1;
/** A filter for all rules that concern this name. */
const MATCH = 2;
const resourceTypes = ["topic", "group", "cluster", "transactionalId"] as const;
const FIRST_RESOURCE_TYPE = 2;
const FIRST_OPERATION = 2;
const patternTypes = { literal: 3, prefixed: 4 } as const;
const effects = { deny: 2, allow: 3 } as const;
const CLUSTER_NAME = "kafka-cluster";
const ALL_HOSTS = "*";
const USER = "User:";

export interface KafkaRule {
  readonly resourceType: number;
  readonly resourceName: string;
  readonly patternType: number;
  readonly principal: string;
  readonly host: string;
  readonly operation: number;
  readonly permissionType: number;
  /** The same rule as Millrace stores it. This field is not sent. */
  readonly stored: AclRule;
}

function kafkaRule(rule: AclRule): KafkaRule {
  const { effect, name, operation, patternType, principal, resourceType } = rule;
  return {
    resourceType: FIRST_RESOURCE_TYPE + resourceTypes.indexOf(resourceType as "topic"),
    resourceName: resourceType === "cluster" ? CLUSTER_NAME : name,
    patternType: patternTypes[patternType],
    principal: USER + principal,
    host: ALL_HOSTS,
    operation: FIRST_OPERATION + aclOperations.indexOf(operation),
    permissionType: effects[effect],
    stored: rule,
  };
}

const keyOf = <Key extends string>(numbers: Readonly<Record<Key, number>>, number: number) =>
  (Object.keys(numbers) as Key[]).find((key) => numbers[key] === number);

export type Creation = RequestOf<"createAcls">["creations"][number];

/** @throws MillraceError `INVALID_REQUEST` */
export function ruleOf({ principal, resourceName, ...creation }: Creation): AclRule {
  const resourceType = resourceTypes[creation.resourceType - FIRST_RESOURCE_TYPE];
  const patternType = keyOf(patternTypes, creation.resourcePatternType);
  const operation = aclOperations[creation.operation - FIRST_OPERATION];
  const effect = keyOf(effects, creation.permissionType);
  if (creation.host !== ALL_HOSTS) {
    throw new MillraceError("INVALID_REQUEST", 'rules are for all hosts: the host is "*"');
  }
  if (!principal.startsWith(USER)) {
    throw new MillraceError(
      "INVALID_REQUEST",
      "the principal of an ACL must have the form User:NAME",
    );
  }
  if (!resourceType || !patternType || !operation || !effect) {
    throw new MillraceError(
      "INVALID_REQUEST",
      "the ACL's resource type, pattern type or operation is unknown",
    );
  }
  if (
    resourceName.length > NAME_LENGTH_MAX ||
    principal.length > USER.length + PRINCIPAL_LENGTH_MAX
  ) {
    throw new MillraceError(
      "INVALID_REQUEST",
      `an ACL names a resource of at most ${NAME_LENGTH_MAX} characters, and a user of at most ${PRINCIPAL_LENGTH_MAX}`,
    );
  }
  const name = resourceType === "cluster" ? "" : resourceName;
  return {
    principal: principal.slice(USER.length),
    effect,
    operation,
    resourceType,
    patternType,
    name,
  };
}

export type Filter = RequestOf<"describeAcls">;

export function matches(filter: Filter, rule: KafkaRule): boolean {
  const { patternTypeFilter: pattern, resourceNameFilter: name } = filter;
  const isNamed = name === null || name === rule.resourceName;
  const concerns =
    isNamed ||
    rule.resourceName === "*" ||
    (rule.patternType === patternTypes.prefixed && name.startsWith(rule.resourceName));
  return (
    (pattern === MATCH ? concerns : isNamed && [ANY, rule.patternType].includes(pattern)) &&
    [ANY, rule.resourceType].includes(filter.resourceTypeFilter) &&
    [null, rule.principal].includes(filter.principalFilter) &&
    [null, rule.host].includes(filter.hostFilter) &&
    [ANY, rule.operation].includes(filter.operation) &&
    [ANY, rule.permissionType].includes(filter.permissionType)
  );
}

/** Kafka has no resource type for superusers or for subjects. */
const isKafkaRule = ({ resourceType }: AclRule): boolean =>
  resourceTypes.some((type) => type === resourceType);

/**
 * Returns the rules that Kafka's protocol can express, as they are at the time of the call. Other
 * requests run between two principals.
 */
export async function kafkaRules(image: MetadataImage, steps: Steps): Promise<KafkaRule[]> {
  // The image changes during a pause, but an entry that was taken from it does not.
  const entries = aclPrincipals(image).map((name) => [name, storedAcls(image, name)] as const);
  const all: KafkaRule[] = [];
  for (const [principal, stored] of entries) {
    all.push(...parseAcls(principal, stored).filter(isKafkaRule).map(kafkaRule));
    await steps.next();
  }
  return all;
}

/** An index of rules, so that each of many filters need not be compared with all of them. */
export class RuleIndex {
  readonly #all: readonly KafkaRule[];
  readonly #byName: ReadonlyMap<string, readonly KafkaRule[]>;
  readonly #byPrincipal: ReadonlyMap<string, readonly KafkaRule[]>;

  constructor(rules: readonly KafkaRule[]) {
    this.#all = rules;
    this.#byName = Map.groupBy(rules, (rule) => rule.resourceName);
    this.#byPrincipal = Map.groupBy(rules, (rule) => rule.principal);
  }

  /** Returns the matching rules. A rule is the same object in the results of all searches. */
  find(filter: Filter): KafkaRule[] {
    const { patternTypeFilter, principalFilter: principal, resourceNameFilter: name } = filter;
    const isAnyName = name === null || patternTypeFilter === MATCH;
    const ofName = isAnyName ? this.#all : (this.#byName.get(name) ?? []);
    const ofPrincipal = principal === null ? this.#all : (this.#byPrincipal.get(principal) ?? []);
    const candidates = ofName.length < ofPrincipal.length ? ofName : ofPrincipal;
    return candidates.filter((rule) => matches(filter, rule));
  }
}
