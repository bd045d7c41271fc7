// Describes each request's changes for the audit log: one row for each API that changes more than
// records and offsets. Nothing secret: of a setting only a value that belongs to a known key of
// topics, since people also send keys and passwords where none belong.

import type { MetadataImage } from "@millrace/controller";
import { type AclRule, type ApiName, type RequestOf, rightText } from "@millrace/protocol";
import { topicConfigKeys } from "@millrace/storage";

/** Empty: it changes nothing. */
export type ChangesOf<Request> = (request: Request, image: MetadataImage) => readonly string[];

export const topicText = (name: string): string => `topic:${name}`;
export const groupText = (groupId: string): string => `group:${groupId}`;

/** A topic that was deleted meanwhile has no name any more. */
export const topicIdText = (image: MetadataImage, topicId: string): string =>
  topicText(image.topicsById.get(topicId)?.name ?? topicId);

export const ruleText = (verb: "add" | "remove", rule: AclRule): string =>
  `${verb} ${rule.effect} ${rule.principal} ${rightText(rule)}`;

export interface Setting {
  readonly key: string;
  /** null: back to its default. */
  readonly value: string | null;
}

export function settingsText(resource: string, settings: readonly Setting[]): string {
  const words = settings.map(({ key, value }) =>
    value === null
      ? `${key} deleted`
      : Object.hasOwn(topicConfigKeys, key)
        ? `${key}=${value}`
        : `${key}=...`,
  );
  return [resource, ...words].join(" ");
}

/** A limit that is null goes. */
export const quotaText = (
  { clientId, user }: { readonly user: string | null; readonly clientId: string | null },
  changes: readonly { readonly key: string; readonly value: number | null }[],
): string =>
  [
    "quota",
    ...(user === null ? [] : [`user:${user}`]),
    ...(clientId === null ? [] : [`client-id:${clientId}`]),
    ...changes.map(({ key, value }) => (value === null ? `${key} deleted` : `${key}=${value}`)),
  ].join(" ");

const replicasText = (replicas: readonly number[] | null): string =>
  replicas === null ? "as before" : `on ${replicas.join(",")}`;

export const audited: { readonly [N in ApiName]?: ChangesOf<RequestOf<N>> } = {
  createTopics: ({ topics, validateOnly }) =>
    validateOnly
      ? []
      : topics.map(({ config, name }) =>
          settingsText(
            topicText(name),
            Object.entries(config).map(([key, value]) => ({ key, value })),
          ),
        ),
  deleteTopics: ({ topicIds, topics }, image) => [
    ...topics.map(topicText),
    ...topicIds.map((topicId) => topicIdText(image, topicId)),
  ],
  deleteRecords: ({ partitions }, image) =>
    partitions.map(
      ({ beforeOffset, partition, topicId }) =>
        `${topicIdText(image, topicId)}-${partition} ${beforeOffset < 0 ? "all" : `before ${beforeOffset}`}`,
    ),
  createPartitions: ({ topics, validateOnly }) =>
    validateOnly ? [] : topics.map(({ name, totalCount }) => `${topicText(name)} to ${totalCount}`),
  alterConfigs: ({ resources, validateOnly }) =>
    validateOnly
      ? []
      : resources.map(({ name, operations, type }) =>
          settingsText(
            name === "" ? type : `${type}:${name}`,
            operations.map(({ key, operation, value }) => ({
              key,
              value: operation === "delete" ? null : (value ?? ""),
            })),
          ),
        ),
  electLeaders: ({ electionType, topics }) => [
    electionType,
    ...(topics ?? []).map(({ name }) => topicText(name)),
  ],
  alterPartitionReassignments: ({ topics }) =>
    topics.flatMap(({ name, partitions, replicationFactor }) => [
      ...(replicationFactor > 0 ? [`${topicText(name)} ${replicationFactor} replicas`] : []),
      ...partitions.map(
        ({ partition, replicas }) => `${topicText(name)}-${partition} ${replicasText(replicas)}`,
      ),
    ]),
  drainBroker: ({ isDraining, nodeId }) => [`broker:${nodeId}${isDraining ? "" : " no more"}`],
  unregisterBroker: ({ nodeId }) => [`broker:${nodeId}`],
  alterVoters: ({ voters }) => [`voters ${voters.join(",")}`],
  abortTransaction: ({ producerId }) => [`transaction of producer ${producerId}`],
  upgradeCluster: ({ validateOnly }) => (validateOnly ? [] : ["cluster"]),
  alterUsers: ({ users }) => users.map(({ change, name }) => `${change} user:${name}`),
  createToken: ({ owner, rights, tokenId }) => [
    `${tokenId}${owner === null ? "" : ` for ${owner}`}`,
    ...(rights ?? []).map(rightText),
  ],
  revokeToken: ({ tokenId }) => [tokenId],
  alterAcls: ({ create, delete: removed, isEnforced }) => [
    ...create.map((rule) => ruleText("add", rule)),
    ...removed.map((rule) => ruleText("remove", rule)),
    ...(isEnforced === null ? [] : [isEnforced ? "enforce" : "stop enforcing"]),
  ],
  alterClientQuotas: ({ quotas, validateOnly }) =>
    validateOnly
      ? []
      : quotas.map(({ changes, clientId, user }) => quotaText({ user, clientId }, changes)),
  deleteGroups: ({ groupIds }) => groupIds.map(groupText),
};
