// ACLs for Kafka's own tools. Users who may do everything are no rules to them, as Kafka's super
// users are not: no tool shows them, and none takes that from them. Rules for single hosts do not
// exist here.

import { allAcls, type MetadataImage } from "@millrace/controller";
import type { RequestOf } from "@millrace/kafka-protocol";
import { type AclRule, aclOperations, MillraceError } from "@millrace/protocol";
import type { Needs } from "../../broker-services.js";
import { inParts } from "../../handlers/base/in-parts.js";
import { assertNoToken } from "../../handlers/security/authenticate.js";
import { ruleText } from "../../requests/audit-texts.js";
import { onCluster } from "../../requests/authorization.js";
import { groupBy } from "../../util/group-by.js";
import { problemOf } from "../translation/errors.js";
import type { KafkaOperation, Problem } from "../translation/handler.js";
import { NAME_LENGTH_MAX, PRINCIPAL_LENGTH_MAX } from "../translation/text-limits.js";

type Services = Needs<"controller">;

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

interface KafkaRule {
  readonly resourceType: number;
  readonly resourceName: string;
  readonly patternType: number;
  readonly principal: string;
  readonly host: string;
  readonly operation: number;
  readonly permissionType: number;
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
  };
}

const keyOf = <Key extends string>(numbers: Readonly<Record<Key, number>>, number: number) =>
  (Object.keys(numbers) as Key[]).find((key) => numbers[key] === number);

type Creation = RequestOf<"createAcls">["creations"][number];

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

type Filter = RequestOf<"describeAcls">;

function matches(filter: Filter, rule: KafkaRule): boolean {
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

export const found = (image: MetadataImage, filter: Filter): readonly AclRule[] =>
  allAcls(image).filter((rule) => isKafkaRule(rule) && matches(filter, kafkaRule(rule)));

const noProblem = { errorCode: 0, errorMessage: null };

export const describeAcls: KafkaOperation<"describeAcls", Services> = {
  authorize: onCluster("describe"),
  audit: "none",
  quota: "time",
  handle(broker, filter) {
    const { image } = broker.controller;
    const byResource = groupBy(found(image, filter).map(kafkaRule), (rule) =>
      [rule.resourceType, rule.patternType, rule.resourceName].join(" "),
    );
    const resources = byResource.map(([, acls]) => {
      const { patternType, resourceName, resourceType } = acls[0] as KafkaRule;
      return { patternType, resourceName, resourceType, acls };
    });
    return { ...noProblem, resources };
  },
  refuse: (_, problem) => ({ ...problem, resources: [] }),
};

type Outcome = typeof noProblem | Problem;

/** One command of the controller for all: each takes it as long for one rule as for a hundred. */
async function create(
  { controller }: Needs<"controller">,
  creations: readonly Creation[],
): Promise<readonly Outcome[]> {
  const rules: AclRule[] = [];
  const outcomes = creations.map((creation): Outcome => {
    try {
      rules.push(ruleOf(creation));
      return noProblem;
    } catch (error) {
      return problemOf(error);
    }
  });
  try {
    if (rules.length > 0) {
      await controller.submit("alterAcls", { create: rules, delete: [], isEnforced: null });
    }
    return outcomes;
  } catch (error) {
    const problem = problemOf(error);
    return outcomes.map((outcome) => (outcome === noProblem ? problem : outcome));
  }
}

function creationText(creation: RequestOf<"createAcls">["creations"][number]): string {
  try {
    return ruleText("add", ruleOf(creation));
  } catch {
    return "an ACL that Millrace does not support";
  }
}

export const createAcls: KafkaOperation<"createAcls", Services> = {
  authorize: onCluster("alter"),
  audit: ({ creations }) => creations.map(creationText),
  quota: "time",
  async handle(broker, { creations }, { caller }) {
    assertNoToken(caller);
    const work = (part: readonly Creation[]) => create(broker, part);
    return { results: await inParts(creations, caller, work) };
  },
  refuse: ({ creations }, problem) => ({ results: creations.map(() => problem) }),
};

export const deleteAcls: KafkaOperation<"deleteAcls", Services> = {
  authorize: onCluster("alter"),
  audit: ({ filters }, image) =>
    filters.flatMap((filter) => found(image, filter).map((rule) => ruleText("remove", rule))),
  quota: "time",
  async handle({ controller }, { filters }, { caller }) {
    assertNoToken(caller);
    const steps = caller.steps();
    const filterResults = [];
    for (const filter of filters) {
      const rules = found(controller.image, filter);
      if (rules.length > 0) {
        await controller.submit("alterAcls", { create: [], delete: rules, isEnforced: null });
      }
      const matchingAcls = rules.map((rule) => ({ ...noProblem, ...kafkaRule(rule) }));
      filterResults.push({ ...noProblem, matchingAcls });
      await steps.next();
    }
    return { filterResults };
  },
  refuse: ({ filters }, problem) => ({
    filterResults: filters.map(() => ({ ...problem, matchingAcls: [] })),
  }),
};
