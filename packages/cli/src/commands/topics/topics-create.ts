// `millrace topics create NAME...`

import type { Admin, CreatedTopic, NewTopic } from "@millrace/client-admin";
import type { ClusterClient } from "@millrace/client-core";
import type { ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { parsePositiveCount } from "../../parse.js";
import { jsonText } from "../../terminal/json.js";
import { withAdmin } from "../../with-admin.js";
import { throwFirstFailure } from "./item-failures.js";
import {
  addSetOption,
  explainingKeys,
  noteIdleKeys,
  type SetOptions,
  settingsOf,
} from "./set-option.js";

interface CreateOptions extends ClientOptions, SetOptions {
  readonly like?: string;
  readonly partitions?: number;
  readonly replicationFactor?: number;
  readonly ifNotExists?: boolean;
  readonly validateOnly?: boolean;
}

function describeCreated(topic: CreatedTopic, options: CreateOptions): string {
  const partitions = topic.partitions === 1 ? "1 partition" : `${topic.partitions} partitions`;
  const size = `${partitions}, replication factor ${topic.replicationFactor}`;
  if (topic.created) {
    return `Created topic ${topic.name} (${size}).`;
  }
  return options.validateOnly
    ? `Topic ${topic.name} can be created (${size}).`
    : `Topic ${topic.name} exists already (${size}), and stays as it is.`;
}

/** Returns the partitions and settings of the new topics. The command line overrides `--like`. */
async function shapeOf(
  admin: Admin,
  options: CreateOptions,
  signal: AbortSignal,
): Promise<Omit<NewTopic, "name">> {
  const { like, partitions, replicationFactor } = options;
  const model = like === undefined ? undefined : await admin.describeTopic(like, { signal });
  const own = model?.config.filter(({ source }) => source === "topic") ?? [];
  return {
    partitions: partitions ?? model?.partitions.length,
    replicationFactor: replicationFactor ?? model?.replicationFactor,
    config: {
      ...Object.fromEntries(own.map(({ key, value }) => [key, value])),
      ...settingsOf(options),
    },
  };
}

async function createTopics(
  context: CommandContext,
  names: readonly string[],
  options: CreateOptions,
): Promise<void> {
  const { signal, terminal } = context;
  const { ifNotExists, validateOnly } = options;
  const config = settingsOf(options);
  const create = async (admin: Admin, client: ClusterClient): Promise<void> => {
    const shape = await shapeOf(admin, options, signal);
    const topics = names.map((name) => ({ name, ...shape }));
    const results = await admin.createTopics(topics, { ifNotExists, validateOnly, signal });
    const created = results.filter((item) => item.ok);
    if (options.json) {
      terminal.out(jsonText(created.map(({ ok: _ok, ...topic }) => topic)));
    } else {
      for (const topic of created) {
        terminal.out(describeCreated(topic, options));
      }
    }
    const [first] = created.filter((topic) => topic.created);
    if (first !== undefined) {
      await noteIdleKeys(context, admin, { set: config, topic: first.name });
    }
    await throwFirstFailure(context, client, results);
  };
  await explainingKeys(config, () => withAdmin(context, options, create));
}

export const topicsCreateCommand: Definition = (command) =>
  command
    .argument("<name...>", "names of the topics")
    .option(
      "-p, --partitions <n>",
      "partitions of each (default: the broker's)",
      parsePositiveCount,
    )
    .option(
      "-r, --replication-factor <n>",
      "replicas of each partition (default: the broker's)",
      parsePositiveCount,
    )
    .option("--like <topic>", "take the partitions, replicas and own settings of this topic")
    .option("--if-not-exists", "a topic that exists already is fine")
    .option("--validate-only", "check, and create nothing")
    .with(addSetOption)
    .clientOptions()
    .examples([
      "millrace topics create orders --partitions 3 --set retention.ms=604800000",
      "millrace topics create orders --if-not-exists",
    ])
    .runs(createTopics);
