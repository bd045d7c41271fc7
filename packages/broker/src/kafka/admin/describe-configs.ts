// DescribeConfigs. Each resource of a request succeeds or fails alone.

import type { RequestOf } from "@millrace/kafka-protocol";
import { MillraceError, topicNameProblem } from "@millrace/protocol";
import type { Needs } from "../../broker-services.js";
import { refuseTooMany } from "../allowed-entries.js";
import { problemOf } from "../translation/errors.js";
import type { KafkaCall, KafkaOperation } from "../translation/handler.js";
import { topicOf } from "../translation/topics.js";
import {
  brokerConfigEntries,
  type ConfigEntry,
  clusterConfigEntries,
  configKey,
  configResource,
  groupConfigEntries,
  loggerEntries,
  resourceTypes,
  topicConfigEntries,
} from "./config-entries.js";

type Services = Needs<
  "advertisedUrl" | "config" | "controller" | "logins" | "nodeId" | "partitions" | "runtime"
>;

type Resource = RequestOf<"describeConfigs">["resources"][number];

/** @throws MillraceError `INVALID_REQUEST` if the name is another broker's */
function ownBroker(broker: Services, name: string): Services {
  if (name !== String(broker.nodeId)) {
    const message = `this is broker ${broker.nodeId}: send the request to the broker itself`;
    throw new MillraceError("INVALID_REQUEST", message);
  }
  return broker;
}

/** @throws MillraceError */
function entriesOf(
  broker: Services,
  { resourceName: name, resourceType }: Resource,
  call: KafkaCall,
): readonly ConfigEntry[] {
  switch (resourceType) {
    case resourceTypes.topic: {
      const problem = topicNameProblem(name);
      if (problem !== undefined) {
        throw new MillraceError("INVALID_TOPIC_EXCEPTION", problem);
      }
      if (topicOf(broker, name) === undefined) {
        throw new MillraceError("UNKNOWN_TOPIC_OR_PARTITION", `there is no topic ${name}`);
      }
      return topicConfigEntries(broker, name);
    }
    case resourceTypes.broker:
      return name === ""
        ? clusterConfigEntries(broker)
        : brokerConfigEntries(ownBroker(broker, name), call);
    case resourceTypes.brokerLogger:
      return loggerEntries(ownBroker(broker, name));
    case resourceTypes.group:
      return groupConfigEntries(broker, name);
    case resourceTypes.clientMetrics:
      return [];
    default:
      throw new MillraceError("INVALID_REQUEST", `there is no resource type ${resourceType}`);
  }
}

/** Returns the entries in the order of the keys: some clients take them by their place. */
function selected(
  entries: readonly ConfigEntry[],
  keys: readonly string[] | null,
): readonly ConfigEntry[] {
  const byName = new Map(entries.map((entry) => [entry.name, entry]));
  return keys?.length ? [...new Set(keys)].flatMap((key) => byName.get(key) ?? []) : entries;
}

/** Joins the entries for one resource into one that asks for the keys of all. No keys mean all keys. */
function united(same: readonly Resource[]): Resource {
  const lists = same.map(({ configurationKeys }) => configurationKeys ?? []);
  const asksForAll = lists.some(({ length }) => length === 0);
  return { ...(same[0] as Resource), configurationKeys: asksForAll ? null : lists.flat() };
}

const nothing = ({ resourceName, resourceType }: Resource) => ({
  resourceType,
  resourceName,
  configs: [],
});

export const describeConfigs: KafkaOperation<"describeConfigs", Services> = {
  authorize: {
    topic: "describeConfigs",
    group: "describeConfigs",
    cluster: "describeConfigs",
    entries: [{ list: "resources", answers: "results", resource: configResource }],
  },
  audit: "none",
  quota: "time",
  check: ({ resources }, access) =>
    refuseTooMany(resources, { access, nameOf: configKey, resource: configResource }),
  sliced: { lists: [{ list: "resources", answers: "results", nameOf: configKey }] },
  handle(broker, { includeDocumentation, includeSynonyms, resources }, call) {
    const describe = (resource: Resource) => {
      try {
        const entries = selected(entriesOf(broker, resource, call), resource.configurationKeys);
        const configs = entries.map((entry) => ({
          ...entry,
          synonyms: includeSynonyms ? entry.synonyms : [],
          documentation: includeDocumentation ? entry.documentation : null,
        }));
        return { ...nothing(resource), errorCode: 0, errorMessage: null, configs };
      } catch (error) {
        return { ...nothing(resource), ...problemOf(error) };
      }
    };
    // Each resource is answered once, so a short request cannot ask for a huge response.
    const repeats = Map.groupBy(resources, configKey).values();
    return { results: Array.from(repeats, (same) => describe(united(same))) };
  },
  refuse: ({ resources }, problem) => ({
    results: resources.map((resource) => Object.assign(nothing(resource), problem)),
  }),
};
