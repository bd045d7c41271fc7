// AlterConfigs and IncrementalAlterConfigs. Each resource of a request succeeds or fails alone.

import { topicConfig } from "@millrace/controller";
import { groupConfig } from "@millrace/controller/internal";
import type { RequestOf } from "@millrace/kafka-protocol";
import { errorCode } from "@millrace/protocol";
import type { Needs } from "../../broker-services.js";
import { groupText, settingsText, topicText } from "../../requests/audit-texts.js";
import { kafkaCode, problemOf } from "../translation/errors.js";
import type { KafkaCall, KafkaOperation, Problem } from "../translation/handler.js";
import { ask } from "../translation/native.js";
import { configResource, resourceTypes } from "./config-entries.js";

type Services = Needs<"controller">;

type Request = RequestOf<"incrementalAlterConfigs">;
type Resource = Request["resources"][number];

/** By Kafka's number. */
const operations = ["set", "delete", "append", "subtract"] as const;
const SET = 0;
const DELETE = 1;

const invalid = (errorMessage: string): Problem => ({
  errorCode: errorCode("INVALID_REQUEST"),
  errorMessage,
});

/**
 * Returns why the resource is not altered. Only topics and groups have keys that change while the
 * broker runs. Deleting a key of another resource succeeds, because none is set: tools clear
 * throttles that way.
 */
function problemWith({ configs, resourceType }: Resource): Problem | undefined {
  if (!Object.values<number>(resourceTypes).includes(resourceType)) {
    return invalid(`there is no resource type ${resourceType}`);
  }
  if (configs.some(({ configOperation }) => operations[configOperation] === undefined)) {
    return invalid(`an operation is one of ${operations.join(", ")}`);
  }
  if (new Set(configs.map(({ name }) => name)).size < configs.length) {
    return invalid("the request names a key more than once");
  }
  if (configs.some(({ configOperation, value }) => configOperation !== DELETE && value === null)) {
    return invalid("a value is null: delete the key instead");
  }
  if (resourceType === resourceTypes.group) {
    return configs.every(({ configOperation }) => configOperation <= DELETE)
      ? undefined
      : invalid("no key of a group is a list: set or delete it");
  }
  const isDeletion = configs.every(({ configOperation }) => configOperation === DELETE);
  return resourceType === resourceTypes.topic || isDeletion
    ? undefined
    : invalid(
        "only the configuration of a topic or a group can change while the broker runs: restart the broker with --set KEY=VALUE. Reassignments take no throttle",
      );
}

async function alterGroup(
  { controller }: Services,
  { configs, resourceName: groupId }: Resource,
  validateOnly: boolean,
): Promise<Problem | undefined> {
  const changes = configs.map(({ configOperation, name: key, value }) => ({
    key,
    value: configOperation === DELETE ? null : value,
  }));
  return await controller
    .submit("alterGroupConfig", { groupId, changes, validateOnly })
    .then(() => undefined, problemOf);
}

async function alter(broker: Services, { resources, validateOnly }: Request, call: KafkaCall) {
  const problems = resources.map(problemWith);
  for (const [index, resource] of resources.entries()) {
    if (resource.resourceType === resourceTypes.group) {
      problems[index] ??= await alterGroup(broker, resource, validateOnly);
    }
  }
  const topics = resources.filter(
    ({ resourceType }, index) => resourceType === resourceTypes.topic && !problems[index],
  );
  const changes = topics.map(({ configs, resourceName }) => ({
    type: "topic" as const,
    name: resourceName,
    operations: configs.map(({ configOperation, name, value }) => ({
      operation: operations[configOperation] ?? "set",
      key: name,
      value,
    })),
  }));
  const request = { resources: changes, validateOnly };
  const altered =
    changes.length === 0 ? [] : (await ask(broker, "alterConfigs", request, call)).resources;
  const results = new Map(topics.map((topic, index) => [topic, altered[index]]));
  return {
    responses: resources.map((resource, index) => ({
      resourceType: resource.resourceType,
      resourceName: resource.resourceName,
      errorCode: kafkaCode(results.get(resource)?.errorCode ?? 0),
      errorMessage: results.get(resource)?.errorMessage ?? null,
      ...problems[index],
    })),
  };
}

const refuse = ({ resources }: RequestOf<"alterConfigs">, problem: Problem) => ({
  responses: resources.map(({ resourceName, resourceType }) => ({
    ...problem,
    resourceType,
    resourceName,
  })),
});

interface Configured {
  readonly resourceType: number;
  readonly resourceName: string;
  readonly configs: readonly {
    readonly name: string;
    readonly value: string | null;
    readonly configOperation?: number;
  }[];
}

const brokerText = (name: string): string => `broker:${name}`;
const resourceTexts = new Map<number, (name: string) => string>([
  [resourceTypes.topic, topicText],
  [resourceTypes.group, groupText],
]);

const changeText = ({ configs, resourceName, resourceType }: Configured): string =>
  settingsText(
    (resourceTexts.get(resourceType) ?? brokerText)(resourceName),
    configs.map(({ configOperation, name: key, value }) => ({
      key,
      value: configOperation === DELETE ? null : value,
    })),
  );

/** The declarations that both requests share. */
const declared = {
  authorize: {
    topic: "alterConfigs",
    group: "alterConfigs",
    cluster: "alterConfigs",
    entries: [{ list: "resources", answers: "responses", resource: configResource }],
  },
  audit: ({ resources, validateOnly }: RequestOf<"alterConfigs">) =>
    validateOnly ? [] : resources.map(changeText),
  quota: "time",
  refuse,
} as const;

export const incrementalAlterConfigs: KafkaOperation<"incrementalAlterConfigs", Services> = {
  ...declared,
  handle: alter,
};

/** The older request names the whole configuration: what it leaves out goes back to the default. */
function replacement(
  broker: Services,
  { configs, resourceName, resourceType }: RequestOf<"alterConfigs">["resources"][number],
): Resource {
  const { image } = broker.controller;
  const ofTopic =
    resourceType === resourceTypes.topic ? topicConfig(image, resourceName) : undefined;
  const own = resourceType === resourceTypes.group ? groupConfig(image, resourceName) : ofTopic;
  const before = [...(own?.keys() ?? [])];
  const kept = new Set(configs.map(({ name }) => name));
  return {
    resourceType,
    resourceName,
    configs: [
      ...before
        .filter((name) => !kept.has(name))
        .map((name) => ({ configOperation: DELETE, name, value: null })),
      ...configs.map((entry) => ({ configOperation: SET, ...entry })),
    ],
  };
}

export const alterConfigs: KafkaOperation<"alterConfigs", Services> = {
  ...declared,
  handle(broker, { resources, validateOnly }, call) {
    const changes = resources.map((resource) => replacement(broker, resource));
    return alter(broker, { resources: changes, validateOnly }, call);
  },
};
