// `millrace partitions reassign TOPIC --to NODES`: replicas go to the brokers that are named, or
// with `--spread` evenly to all.

import type { PartitionDescription, PartitionReassignment } from "@millrace/client-admin";
import { pasteable } from "@millrace/protocol";
import { counted } from "@millrace/runtime";
import { InvalidArgumentError } from "commander";
import { usageError } from "../../cli-error.js";
import type { ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { jsonText } from "../../terminal/json.js";
import { showRemoval } from "../../terminal/removal.js";
import { withAdmin } from "../../with-admin.js";
import { throwFirstFailure } from "../topics/item-failures.js";
import { addPartitionOption, type PartitionOptions } from "./partition-option.js";

interface ReassignOptions extends ClientOptions, PartitionOptions {
  readonly to?: readonly number[];
  readonly spread?: boolean;
  readonly unpin?: boolean;
  readonly cancel?: boolean;
}

function parseNodes(text: string): number[] {
  if (!/^\d{1,9}(?:,\d{1,9})*$/.test(text)) {
    throw new InvalidArgumentError("Expected numbers of brokers, such as 1,2,3.");
  }
  return text.split(",").map(Number);
}

/** Each partition prefers another leader. */
const rotated = (nodes: readonly number[], by: number): readonly number[] =>
  nodes.map((_, index) => nodes[(index + by) % nodes.length] ?? -1);

const isMoving = (partition: PartitionDescription): boolean =>
  partition.addingReplicas.length + partition.removingReplicas.length > 0;

/** Returns the changes for `--to`, or for `--cancel`. */
function namedChanges(
  partitions: readonly PartitionDescription[],
  { to, partition: chosen }: ReassignOptions,
): PartitionReassignment[] {
  const all = to === undefined ? partitions.filter(isMoving) : partitions;
  return (chosen ?? all.map(({ partition }) => partition)).map((partition, index) => ({
    partition,
    replicas: to === undefined ? null : rotated(to, index),
  }));
}

function outcomeText(topic: string, count: number, options: ReassignOptions): string {
  const partitions = `${counted(count, "partition")} of ${topic}`;
  const started = `Reassignment started: ${partitions}. \`${pasteable`millrace topics describe ${topic}`}\` shows them.`;
  if (options.unpin === true) {
    return `Unpinned: ${partitions}.`;
  }
  if (options.spread === true) {
    return count === 0 ? `No replica of ${topic} was moved.` : started;
  }
  const text = options.cancel === true ? `Replicas stay where they were: ${partitions}.` : started;
  return count === 0 ? text : `${text}\nThe balancer leaves them there until you use --unpin.`;
}

async function reassignPartitions(
  context: CommandContext,
  topic: string,
  options: ReassignOptions,
): Promise<void> {
  const { terminal, signal } = context;
  const { cancel = false, spread = false, to, unpin = false } = options;
  if ([to !== undefined, spread, cancel, unpin].filter(Boolean).length !== 1) {
    const hint = "Add one of --to 1,2,3, --spread, --cancel and --unpin.";
    throw usageError("Say where the replicas shall go.", hint);
  }
  if (spread && options.partition !== undefined) {
    throw usageError("--spread works on the whole topic.", "Leave out --partition, or use --to.");
  }
  const report = (partitions: readonly number[]): void => {
    const text = outcomeText(topic, partitions.length, options);
    terminal.out(options.json ? jsonText({ topic, partitions }) : text);
  };
  await withAdmin(context, options, async (admin, client) => {
    const { partitions } = await admin.describeTopic(topic, { signal });
    if (spread) {
      report(await admin.spreadTopic(topic, { signal }));
    } else if (unpin) {
      report(await admin.unpinPartitions(topic, { partitions: options.partition, signal }));
    } else {
      if (to !== undefined) {
        await showRemoval(context, client, {
          kind: "replicas",
          topic,
          count: to.length,
          partitions: options.partition,
        });
      }
      const changes = namedChanges(partitions, options);
      const results = await admin.alterPartitionReassignments(topic, changes, { signal });
      const changed = results.flatMap((item) => (item.ok ? [item.partition] : []));
      if (changed.length > 0 || results.length === 0 || options.json) {
        report(changed);
      }
      await throwFirstFailure(context, client, results);
    }
  });
}

export const partitionsReassignCommand: Definition = (command) =>
  command
    .argument("<topic>", "an existing topic")
    .option(
      "--to <nodes>",
      "the replicas of each partition, preferred leader first: 1,2,3",
      parseNodes,
    )
    .option("--spread", "even out the topic's replicas and leaders over the running brokers")
    .option("--cancel", "leave the replicas where they were")
    .option("--unpin", "let the balancer move the replicas again")
    .with(addPartitionOption)
    .clientOptions()
    .examples([
      "millrace partitions reassign orders --to 1,2,3",
      "millrace partitions reassign orders --partition 0 --to 2,3",
      "millrace partitions reassign orders --spread",
      "millrace partitions reassign orders --cancel",
      "millrace partitions reassign orders --unpin",
    ])
    .runs(reassignPartitions);
