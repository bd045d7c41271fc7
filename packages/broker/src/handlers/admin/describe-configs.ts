// Reading configurations: of topics, of this broker and of the cluster.

import { clusterSettingKeys, topicConfig } from "@millrace/controller";
import {
  errorCode,
  MillraceError,
  type RequestOf,
  type ResponseOf,
  type WireErrorName,
} from "@millrace/protocol";
import { printable } from "@millrace/runtime";
import type { Needs } from "../../broker-services.js";
import { type BrokerConfigKey, brokerConfigKeys, configText } from "../../config/broker-config.js";
import { remoteStorageUrlKey } from "../../config/remote-storage-url.js";
import { settingNames, settingValues } from "../../config/setting-values.js";
import { topicConfigValues } from "../../partitions/topic-config-values.js";
import type { NativeOperation } from "../base/handler.js";
import { configResource } from "./alter-configs.js";

type Services = Needs<"config" | "controller" | "nodeId" | "runtime">;

type Resource = RequestOf<"describeConfigs">["resources"][number];
type Described = ResponseOf<"describeConfigs">["resources"][number];
type Entry = Described["entries"][number];

export const describeConfigs: NativeOperation<"describeConfigs", Services> = {
  authorize: {
    topic: "describeConfigs",
    cluster: "describeConfigs",
    whole: ({ resources }) => resources.map(configResource),
  },
  audit: "none",
  quota: "time",
  check({ resources }) {
    const seen = new Set<string>();
    for (const { name, type } of resources) {
      const resource = `${type} ${name}`;
      if (seen.has(resource)) {
        const message = `the request names ${printable(resource)} twice; name each resource once`;
        throw new MillraceError("INVALID_REQUEST", message);
      }
      seen.add(resource);
    }
  },
  sliced: { lists: [{ list: "resources" }] },
  handle: (broker, { resources }) => ({
    body: { resources: resources.map((resource) => describe(broker, resource)) },
  }),
};

function describe(broker: Services, resource: Resource): Described {
  const { type, name } = resource;
  switch (type) {
    case "topic":
      return broker.controller.image.topicsByName.has(name)
        ? answer(resource, topicEntries(broker, name))
        : refuse(resource, "UNKNOWN_TOPIC_OR_PARTITION", "no topic of this name");
    case "broker":
      return name === "" || name === String(broker.nodeId)
        ? answer(resource, brokerEntries(broker))
        : refuse(resource, "INVALID_REQUEST", `this is node ${broker.nodeId}; ask the node itself`);
    case "cluster":
      return name === ""
        ? answer(resource, settingEntries(broker))
        : refuse(resource, "INVALID_REQUEST", 'the cluster has the name ""');
  }
}

function topicEntries(broker: Services, name: string): Entry[] {
  // These entries decide which retention the topic inherits.
  const deciding = [...topicConfig(broker.controller.image, name)].filter(
    ([key]) => key === "key.index" || key === "cleanup.policy",
  );
  const plain = topicConfigValues(broker, name, new Map());
  const indexed = topicConfigValues(broker, name, new Map(deciding));
  return topicConfigValues(broker, name).map((entry, index) => ({
    ...entry,
    isReadOnly: false,
    isSensitive: false,
    fallback:
      entry.source === "topic"
        ? (entry.key === "retention.ms" ? indexed : plain)[index]?.value
        : undefined,
  }));
}

const settingEntries = (broker: Services, nodeId?: number): Entry[] =>
  settingNames.map((key) => {
    const [inForce, below] = settingValues(broker, key, nodeId);
    return {
      key,
      ...inForce,
      isReadOnly: nodeId !== undefined && clusterSettingKeys[key].isPerBroker !== true,
      isSensitive: false,
      documentation: clusterSettingKeys[key].documentation,
      fallback:
        inForce.source === (nodeId === undefined ? "cluster" : "node") ? below?.value : undefined,
    };
  });

/** A setting takes the place of the start-up key with its name. */
function brokerEntries(broker: Services): Entry[] {
  const entries = [...startUpEntries(broker), ...settingEntries(broker, broker.nodeId)];
  return [...new Map(entries.map((entry) => [entry.key, entry])).values()];
}

function startUpEntries({ config }: Services): Entry[] {
  const entry = (key: string, standard: string, documentation: string): Entry => {
    const given = config.entries[key];
    return {
      key,
      value: given ?? standard,
      source: given === undefined ? "default" : "broker",
      isReadOnly: true,
      isSensitive: false,
      documentation,
    };
  };
  return [
    ...Object.entries<BrokerConfigKey>(brokerConfigKeys).map(([key, definition]) =>
      entry(key, configText(definition, definition.default), definition.documentation),
    ),
    entry(remoteStorageUrlKey.key, remoteStorageUrlKey.default, remoteStorageUrlKey.documentation),
  ];
}

function answer({ type, name, keys }: Resource, entries: readonly Entry[]): Described {
  return {
    type,
    name,
    errorCode: 0,
    errorMessage: null,
    entries: keys === null ? entries : entries.filter((entry) => keys.includes(entry.key)),
  };
}

function refuse({ type, name }: Resource, error: WireErrorName, errorMessage: string): Described {
  return { type, name, errorCode: errorCode(error), errorMessage, entries: [] };
}
