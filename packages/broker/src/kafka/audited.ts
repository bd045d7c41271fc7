// As operations/audited-requests.ts, for Kafka's protocol.

import { EACH, type MetadataImage } from "@millrace/controller";
import type { ApiName, RequestOf } from "@millrace/kafka-protocol";
import {
  type ChangesOf,
  groupText,
  quotaText,
  ruleText,
  settingsText,
  topicIdText,
  topicText,
} from "../operations/audited-requests.js";
import { found, ruleOf } from "./acls.js";

const TOPIC = 2;
const DELETE = 1;

const ofTopic = ({ name }: { readonly name: string }): string => topicText(name);

interface Configured {
  readonly resourceType: number;
  readonly resourceName: string;
  readonly configs: readonly {
    readonly name: string;
    readonly value: string | null;
    readonly configOperation?: number;
  }[];
}

const configured = ({ configs, resourceName, resourceType }: Configured): string =>
  settingsText(
    resourceType === TOPIC ? topicText(resourceName) : `broker:${resourceName}`,
    configs.map(({ configOperation, name: key, value }) => ({
      key,
      value: configOperation === DELETE ? null : value,
    })),
  );

function added(creation: RequestOf<"createAcls">["creations"][number]): string {
  try {
    return ruleText("add", ruleOf(creation));
  } catch {
    return "a rule that does not exist here";
  }
}

const removed = (image: MetadataImage, filter: RequestOf<"deleteAcls">["filters"][number]) =>
  found(image, filter).map((rule) => ruleText("remove", rule));

export const audited: { readonly [N in ApiName]?: ChangesOf<RequestOf<N>> } = {
  createTopics: ({ topics, validateOnly }) =>
    validateOnly
      ? []
      : topics.map(({ configs, name }) =>
          settingsText(
            topicText(name),
            configs.map(({ name: key, value }) => ({ key, value })),
          ),
        ),
  deleteTopics: ({ topicNames, topics }, image) => [
    ...topicNames.map(topicText),
    ...topics.map(({ name, topicId }) =>
      name === null ? topicIdText(image, topicId) : topicText(name),
    ),
  ],
  deleteRecords: ({ topics }) =>
    topics.flatMap(({ name, partitions }) =>
      partitions.map(
        ({ offset, partitionIndex }) =>
          `${topicText(name)}-${partitionIndex} ${offset < 0 ? "all" : `before ${offset}`}`,
      ),
    ),
  createPartitions: ({ topics, validateOnly }) =>
    validateOnly ? [] : topics.map(({ count, name }) => `${topicText(name)} to ${count}`),
  alterConfigs: ({ resources, validateOnly }) => (validateOnly ? [] : resources.map(configured)),
  incrementalAlterConfigs: ({ resources, validateOnly }) =>
    validateOnly ? [] : resources.map(configured),
  electLeaders: ({ electionType, topicPartitions }) => [
    electionType === 0 ? "preferred" : "unclean",
    ...(topicPartitions ?? []).map(({ topic }) => topicText(topic)),
  ],
  alterPartitionReassignments: ({ topics }) => topics.map(ofTopic),
  alterClientQuotas: ({ entries, validateOnly }) =>
    validateOnly
      ? []
      : entries.map(({ entity, ops }) => {
          const nameOf = (type: string): string | null => {
            const part = entity.find(({ entityType }) => entityType === type);
            return part === undefined ? null : (part.entityName ?? EACH);
          };
          return quotaText(
            { user: nameOf("user"), clientId: nameOf("client-id") },
            ops.map(({ key, remove, value }) => ({ key, value: remove ? null : value })),
          );
        }),
  alterUserScramCredentials: ({ deletions, upsertions }) => [
    ...deletions.map(({ name }) => `deleteCredential user:${name}`),
    ...upsertions.map(({ name }) => `setPassword user:${name}`),
  ],
  createAcls: ({ creations }) => creations.map(added),
  deleteAcls: ({ filters }, image) => filters.flatMap((filter) => removed(image, filter)),
  deleteGroups: ({ groupsNames }) => [...new Set(groupsNames)].map(groupText),
  offsetDelete: ({ groupId, topics }) => [groupText(groupId), ...topics.map(ofTopic)],
};
