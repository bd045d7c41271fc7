// Applies the retention of a queue's definition to its topic. It never lowers one, nor changes an operator's.

import { entriesInForce, parseLogConfig } from "@millrace/storage";
import { type MetadataImage, topicConfig } from "../../image/metadata-image.js";
import { type CommandContext, type CommandOutcome, refusal } from "../command.js";
import {
  flagDefinedRetention,
  hasOperatorsRetention,
  RETENTION_KEY,
} from "../topics/defined-retention.js";
import { alterConfigs } from "./alter-configs.js";
import { policyFor } from "./effective-policy.js";

export interface DefinedRetention {
  readonly topicId: string;
  /** -1 means no limit. */
  readonly retentionMs: number;
}

const amountOf = (ms: number): number => (ms < 0 ? Number.POSITIVE_INFINITY : ms);

export function raiseRetention(
  image: MetadataImage,
  { retentionMs, topicId, validateOnly }: DefinedRetention & { readonly validateOnly: boolean },
  context: CommandContext,
): CommandOutcome<{ readonly outcome: "raised" | "enough" | "kept" }> {
  const topic = image.topicsById.get(topicId);
  if (topic === undefined || topic.isInternal) {
    return refusal("UNKNOWN_TOPIC_ID", `no topic of a queue has the id ${topicId}`);
  }
  const { name } = topic;
  const { topicDefaults } = policyFor(image, context.policy, topic);
  const config = entriesInForce(topicDefaults, Object.fromEntries(topicConfig(image, name)));
  if (amountOf(parseLogConfig(config).retentionMs) >= amountOf(retentionMs)) {
    return { ok: true, records: [], response: { outcome: "enough" } };
  }
  if (hasOperatorsRetention(image, topic)) {
    return { ok: true, records: [], response: { outcome: "kept" } };
  }
  const operations = [{ operation: "set", key: RETENTION_KEY, value: `${retentionMs}` }] as const;
  const resources = [{ type: "topic", name, operations, isRetentionDefined: true }] as const;
  const altered = alterConfigs(image, { resources, validateOnly: false }, context);
  if (!altered.ok) {
    return altered;
  }
  const failed = altered.response.find(({ error }) => error !== "NONE");
  if (failed !== undefined) {
    return refusal(
      "INVALID_CONFIG",
      `the retention of ${name} cannot be raised: ${failed.message}`,
    );
  }
  return {
    ok: true,
    records: validateOnly ? [] : altered.records,
    response: { outcome: "raised" },
  };
}

/** Flags the retention with which a definition has just created its topic, unless that has changed since. */
export function claimRetention(
  image: MetadataImage,
  { retentionMs, topicId }: DefinedRetention,
): CommandOutcome<Record<string, never>> {
  const topic = image.topicsById.get(topicId);
  const isOwn = topic && topicConfig(image, topic.name).get(RETENTION_KEY) === `${retentionMs}`;
  const records = isOwn ? [flagDefinedRetention(topicId, retentionMs)] : [];
  return { ok: true, records, response: {} };
}
