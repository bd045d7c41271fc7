// `millrace partitions reassign TOPIC --to NODES`: replicas go to the brokers that are named.

import { Admin, type PartitionReassignment } from "@millrace/client-admin";
import { Argument, Command, InvalidArgumentError } from "commander";
import { usageError } from "../../cli-error.js";
import { withClient } from "../../client.js";
import type { CommandContext } from "../../context.js";
import {
  addClientOptions,
  addExamples,
  type ClientOptions,
  type OutputOptions,
} from "../../options.js";
import { jsonText } from "../../terminal/json.js";
import { throwFirstFailure } from "../topics/item-failures.js";
import { addPartitionOption, type PartitionOptions } from "./partition-option.js";

interface ReassignOptions extends ClientOptions, OutputOptions, PartitionOptions {
  readonly to?: readonly number[];
  readonly cancel?: boolean;
}

function parseNodes(text: string): number[] {
  if (!/^\d{1,9}(?:,\d{1,9})*$/.test(text)) {
    throw new InvalidArgumentError("Expected numbers of brokers, such as 1,2,3.");
  }
  return text.split(",").map(Number);
}

const partitionsText = (count: number): string => `${count} partition${count === 1 ? "" : "s"}`;

/** Each partition prefers another leader. */
const rotated = (nodes: readonly number[], by: number): readonly number[] =>
  nodes.map((_, index) => nodes[(index + by) % nodes.length] ?? -1);

async function reassignPartitions(
  context: CommandContext,
  topic: string,
  options: ReassignOptions,
): Promise<void> {
  const { terminal, signal } = context;
  const { to, cancel = false, partition: chosen } = options;
  if ((to === undefined) !== cancel) {
    throw usageError("Say where the replicas shall go.", "Add --to 1,2,3, or --cancel.");
  }
  await withClient(context, options, async (client) => {
    const admin = new Admin({ client });
    const { partitions } = await admin.describeTopic(topic, { signal });
    const isMoving = new Set(
      partitions
        .filter((one) => one.addingReplicas.length + one.removingReplicas.length > 0)
        .map(({ partition }) => partition),
    );
    const all = partitions.map(({ partition }) => partition);
    const wanted = chosen ?? (cancel ? all.filter((one) => isMoving.has(one)) : all);
    const changes = wanted.map((partition, index): PartitionReassignment => {
      return { partition, replicas: to === undefined ? null : rotated(to, index) };
    });
    const results = await admin.alterPartitionReassignments(topic, changes, { signal });
    const done = results.flatMap((item) => (item.ok ? [item.partition] : []));
    const text = cancel
      ? `Replicas stay where they were: ${partitionsText(done.length)} of ${topic}.`
      : `Reassignment started: ${partitionsText(done.length)} of ${topic}. \`millrace topics describe ${topic}\` shows them.`;
    terminal.out(options.json ? jsonText({ topic, partitions: done }) : text);
    await throwFirstFailure(context, client, results);
  });
}

export function partitionsReassignCommand(context: CommandContext): Command {
  const command = new Command("reassign")
    .description("move replicas to the brokers that you name")
    .addArgument(new Argument("<topic>", "an existing topic"))
    .option("--to <nodes>", "brokers, the preferred leader first: 1,2,3", parseNodes)
    .option("--cancel", "leave the replicas where they were")
    .action((topic: string, options: ReassignOptions) =>
      reassignPartitions(context, topic, options),
    );
  addPartitionOption(command);
  addClientOptions(command, context);
  return addExamples(command, [
    "millrace partitions reassign orders --to 1,2,3",
    "millrace partitions reassign orders --partition 0 --to 2,3",
    "millrace partitions reassign orders --cancel",
  ]);
}
