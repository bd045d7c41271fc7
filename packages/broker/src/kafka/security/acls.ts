// ACLs for Kafka's own tools. Users who may do everything are no rules to them, as Kafka's super
// users are not: no tool shows them, and none takes that from them. Rules for single hosts do not
// exist here.

import type { AclRule } from "@millrace/protocol";
import type { Needs } from "../../broker-services.js";
import { assertNoToken } from "../../handlers/security/authenticate.js";
import { ruleText } from "../../requests/audit-texts.js";
import { onCluster } from "../../requests/authorization.js";
import { SLICE_ENTRIES } from "../../requests/slices.js";
import { problemOf } from "../translation/errors.js";
import type { KafkaOperation, Problem } from "../translation/handler.js";
import {
  type Creation,
  type Filter,
  type KafkaRule,
  kafkaRules,
  matches,
  RuleIndex,
  ruleOf,
} from "./acl-rules.js";

type Services = Needs<"controller">;

const noProblem = { errorCode: 0, errorMessage: null };

export const describeAcls: KafkaOperation<"describeAcls", Services> = {
  authorize: onCluster("describe"),
  audit: "none",
  quota: "time",
  async handle({ controller }, filter, { caller }) {
    const rules = await kafkaRules(controller.image, caller.steps());
    const matching = rules.filter((rule) => matches(filter, rule));
    const byResource = [
      ...Map.groupBy(matching, (rule) =>
        [rule.resourceType, rule.patternType, rule.resourceName].join(" "),
      ),
    ];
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

function auditText(verb: "add" | "remove", acl: Creation): string {
  try {
    return ruleText(verb, ruleOf(acl));
  } catch {
    return "an ACL that Millrace does not support";
  }
}

export const createAcls: KafkaOperation<"createAcls", Services> = {
  authorize: onCluster("alter"),
  audit: ({ creations }) => creations.map((creation) => auditText("add", creation)),
  quota: "time",
  sliced: { lists: [{ list: "creations", answers: "results" }] },
  async handle(broker, { creations }, { access, caller }) {
    assertNoToken(caller);
    access.demandUnrestrained();
    return { results: await create(broker, creations) };
  },
  refuse: ({ creations }, problem) => ({ results: creations.map(() => problem) }),
};

/** Removes the rules of several filters with one command, and returns each filter's result. */
async function remove({ controller }: Services, byFilter: readonly (readonly KafkaRule[])[]) {
  const rules = byFilter.flat().map(({ stored }) => stored);
  let outcome: Outcome = noProblem;
  try {
    if (rules.length > 0) {
      await controller.submit("alterAcls", { create: [], delete: rules, isEnforced: null });
    }
  } catch (error) {
    outcome = problemOf(error);
  }
  return byFilter.map((matching) => ({
    ...noProblem,
    matchingAcls: matching.map((rule) => ({ ...outcome, ...rule })),
  }));
}

const filterText = ({ principalFilter, resourceNameFilter }: Filter): string =>
  `remove the ACLs of ${principalFilter ?? "any user"} on ${resourceNameFilter ?? "any resource"}`;

export const deleteAcls: KafkaOperation<"deleteAcls", Services> = {
  authorize: onCluster("alter"),
  audit: ({ filters }) => filters.map(filterText),
  auditResponse: (response) =>
    (response?.filterResults ?? []).flatMap(({ matchingAcls }) =>
      matchingAcls.map((rule) =>
        auditText("remove", { ...rule, resourcePatternType: rule.patternType } as Creation),
      ),
    ),
  quota: "time",
  async handle(broker, { filters }, { access, caller }) {
    assertNoToken(caller);
    access.demandUnrestrained();
    const steps = caller.steps();
    const index = new RuleIndex(await kafkaRules(broker.controller.image, steps));
    // A rule that several filters match is reported for the first one.
    const taken = new Set<KafkaRule>();
    const byFilter: KafkaRule[][] = [];
    for (const filter of filters) {
      const matching = index.find(filter).filter((rule) => !taken.has(rule));
      for (const rule of matching) {
        taken.add(rule);
      }
      byFilter.push(matching);
      await steps.next();
    }
    // The pipeline's slices would each build the index again.
    const filterResults = [];
    for (let from = 0; from < byFilter.length; from += SLICE_ENTRIES.limit) {
      filterResults.push(
        ...(await remove(broker, byFilter.slice(from, from + SLICE_ENTRIES.limit))),
      );
      await steps.next();
    }
    return { filterResults };
  },
  refuse: ({ filters }, problem) => ({
    filterResults: filters.map(() => ({ ...problem, matchingAcls: [] })),
  }),
};
