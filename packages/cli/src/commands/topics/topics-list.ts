// `millrace topics list`

import type { TopicListing } from "@millrace/client-admin";
import type { ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { printList } from "../../terminal/results.js";
import type { Column } from "../../terminal/table.js";
import { withAdmin } from "../../with-admin.js";

interface ListOptions extends ClientOptions {
  readonly internal?: boolean;
}

const columns: readonly Column<TopicListing>[] = [
  { title: "Topic", value: (topic) => topic.name, isFlexible: true },
  { title: "PartitionCount", value: (topic) => String(topic.partitions), align: "right" },
  { title: "ReplicationFactor", value: (topic) => String(topic.replicationFactor), align: "right" },
  { title: "TopicId", value: (topic) => topic.topicId, isOptional: true },
];

async function listTopics(context: CommandContext, options: ListOptions): Promise<void> {
  const { terminal, signal } = context;
  const topics = await withAdmin(context, options, (admin) =>
    admin.listTopics({ includeInternal: options.internal, signal }),
  );
  const whenEmpty = "There are no topics yet. `millrace topics create NAME` creates one.";
  printList(terminal, options, topics, columns, whenEmpty);
}

export const topicsListCommand: Definition = (command) =>
  command
    .option("--internal", "Millrace's own topics too")
    .clientOptions()
    .examples(["millrace topics list", "millrace topics list --json"])
    .runs(listTopics);
