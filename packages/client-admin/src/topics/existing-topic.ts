// `createTopic({ ifNotExists })` for a topic that exists: its result, and a warning about differences.

import type { TopicId } from "@millrace/protocol";
import { type AdminContext, type CallOptions, call, knownTopic } from "../calls/call.js";
import { type ConfigValue, describeConfigs } from "./configs.js";

interface WantedTopic {
  readonly name: string;
  readonly partitions?: number | undefined;
  readonly replicationFactor?: number | undefined;
  readonly config?: Readonly<Record<string, ConfigValue>> | undefined;
}

export async function existingTopic(
  context: AdminContext,
  wanted: WantedTopic,
  options: CallOptions,
): Promise<{ name: string; topicId: TopicId; partitions: number; replicationFactor: number }> {
  const { name } = wanted;
  const found = await call(context, options, (attempt) => knownTopic(context, name, attempt));
  const partitions = found.partitions.length;
  const replicationFactor = found.partitions[0]?.replicas.length ?? 0;
  const differences = [
    ...difference("partitions", wanted.partitions, partitions),
    ...difference("replicationFactor", wanted.replicationFactor, replicationFactor),
    ...(await configDifferences(context, wanted, options)),
  ];
  if (differences.length > 0) {
    context.client.runtime.logger.warn(
      { topic: name, difference: differences.join("; ") },
      "an existing topic differs; it is left as it is",
    );
  }
  const { topicId } = found;
  return { name, topicId, partitions, replicationFactor };
}

/** A count of -1 stands for the broker's default. */
const difference = (what: string, wanted: number | undefined, actual: number): string[] =>
  (wanted ?? -1) === -1 || wanted === actual ? [] : [`${what} is ${actual}, not ${wanted}`];

/** A caller who may not read the configuration gets no comparison. */
async function configDifferences(
  context: AdminContext,
  { config = {}, name }: WantedTopic,
  options: CallOptions,
): Promise<string[]> {
  const keys = Object.keys(config);
  if (keys.length === 0) {
    return [];
  }
  const request = { resources: [{ topic: name }], keys };
  const [outcome] =
    (await describeConfigs(context, request, options).catch(() => undefined))?.values() ?? [];
  return (outcome?.ok ? outcome.value.entries : [])
    .filter(({ key, value }) => key in config && value !== String(config[key]))
    .map(({ key, value }) => `${key} is ${value}, not ${config[key]}`);
}
