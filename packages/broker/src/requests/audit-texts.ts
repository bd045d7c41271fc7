// The texts of audit entries. They contain no secrets: a setting's value appears only for a known
// key, because users also send keys and passwords by mistake.

import { brokerConfigKeys, clusterSettingKeys, type MetadataImage } from "@millrace/controller";
import { type AclRule, rightText } from "@millrace/protocol";
import { topicConfigKeys } from "@millrace/storage";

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
      : [topicConfigKeys, clusterSettingKeys, brokerConfigKeys].some((keys) =>
            Object.hasOwn(keys, key),
          )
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
