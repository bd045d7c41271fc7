// `millrace topics describe [NAME...]`: a line per topic and a line per partition, under the
// headings people grep.

import { holdText, type PartitionDescription, type TopicDescription } from "@millrace/client-admin";
import { flushPolicyText, parseLogConfig, topicConfigProblem } from "@millrace/storage";
import type { ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { topicConfigText } from "../../terminal/config-text.js";
import { jsonText } from "../../terminal/json.js";
import { formatBytes, formatMs, formatTimestamp } from "../../terminal/numbers.js";
import { printTable } from "../../terminal/results.js";
import type { Column } from "../../terminal/table.js";
import { escapeControls } from "../../terminal/text.js";
import { withAdmin } from "../../with-admin.js";
import { throwFirstFailure } from "./item-failures.js";
import { roleText } from "./topics-role.js";

interface DescribeOptions extends ClientOptions {
  readonly allConfigs?: boolean;
}

const offset = (value: number): string => (value < 0 ? "-" : String(value));

/** `+3 -1`: broker 3 gets a replica, and broker 1 gives its own up then. */
const moves = ({ addingReplicas, removingReplicas }: PartitionDescription): string =>
  [...addingReplicas.map((node) => `+${node}`), ...removingReplicas.map((node) => `-${node}`)].join(
    " ",
  );

const eligible = (row: PartitionDescription): string => row.eligibleLeaderReplicas.join(",");

function partitionColumns(
  context: CommandContext,
  partitions: readonly PartitionDescription[],
): readonly Column<PartitionDescription>[] {
  const { colors } = context.terminal;
  const hasEligible = partitions.some((row) => row.eligibleLeaderReplicas.length > 0);
  const hasMoves = partitions.some((row) => moves(row) !== "");
  return [
    { title: "Partition", value: (row) => String(row.partition), align: "right" },
    {
      title: "Leader",
      value: (row) => (row.leaderId < 0 ? "none" : String(row.leaderId)),
      align: "right",
    },
    { title: "Replicas", value: (row) => row.replicas.join(","), isOptional: true },
    {
      title: "Isr",
      value: (row) => (row.isr.length === 0 ? "none" : row.isr.join(",")),
      paint: (text, row) => (row.isr.length < row.replicas.length ? colors.yellow(text) : text),
    },
    ...(hasEligible ? [{ title: "Eligible", value: eligible }] : []),
    ...(hasMoves ? [{ title: "Moving", value: moves }] : []),
    { title: "StartOffset", value: (row) => offset(row.logStartOffset), align: "right" },
    { title: "EndOffset", value: (row) => offset(row.highWatermark), align: "right" },
    {
      title: "Synced",
      value: (row) => offset(row.flushedOffset),
      align: "right",
      isOptional: true,
    },
    {
      title: "Size",
      value: (row) => (row.sizeBytes < 0 ? "-" : formatBytes(row.sizeBytes)),
      align: "right",
    },
    {
      title: "Segments",
      value: (row) => offset(row.segmentCount),
      align: "right",
      isOptional: true,
    },
    {
      title: "State",
      value: (row) => escapeControls(row.state),
      paint: (text, row) => (row.state === "online" ? colors.green(text) : colors.red(text)),
    },
  ];
}

const configColumns: readonly Column<TopicDescription["config"][number]>[] = [
  { title: "Key", value: (entry) => escapeControls(entry.key) },
  { title: "Value", value: (entry) => escapeControls(topicConfigText(entry.key, entry.value)) },
  { title: "Source", value: (entry) => entry.source },
];

const FLUSH_KEYS: readonly string[] = ["flush", "flush.ms", "flush.messages"];

/** Undefined when a newer broker has policies that are not known here. */
function flushPolicy({ config }: TopicDescription): string | undefined {
  const entries = config.filter(({ key }) => FLUSH_KEYS.includes(key));
  const isKnown = entries.every(({ key, value }) => topicConfigProblem(key, value) === undefined);
  const values = entries.map(({ key, value }) => [key, value] as const);
  return isKnown ? flushPolicyText(parseLogConfig(Object.fromEntries(values))) : undefined;
}

/** The partitions in which an open transaction blocks readers of committed records. */
const waitingReaders = ({ partitions }: TopicDescription): readonly string[] =>
  partitions.flatMap(({ openTransaction: open, partition }) =>
    open === null
      ? []
      : [
          `Partition ${partition}: since ${formatTimestamp(open.sinceMs)} readers wait at offset ${open.firstOffset} for a transaction. Whose: millrace transactions describe ${open.producerId}`,
        ],
  );

const evictionWaits: Readonly<Record<string, string>> = {
  retention:
    "until it expires. Set local.retention.bytes or local.retention.ms to evict it earlier",
  "segment-roll": "because it is the active segment. segment.bytes or segment.ms seals it",
  replication: "until all in-sync replicas have its records",
  transaction: "until an open transaction ends",
  upload: "until it is uploaded. millrace cluster health names a failing upload",
  "local-retention": "until it exceeds local.retention.bytes or local.retention.ms",
};

/** Returns one line for each reason why tiered partitions keep their oldest segment on disk. */
function pendingEvictions({ partitions }: TopicDescription): readonly string[] {
  return Object.entries(evictionWaits).flatMap(([wait, text]) => {
    const numbers = partitions.flatMap((it) => (it.evictionWaitsFor === wait ? it.partition : []));
    const subject = `${numbers.length === 1 ? "Partition" : "Partitions"} ${numbers.join(", ")}`;
    return numbers.length === 0 ? [] : `${subject}: the oldest segment stays on disk ${text}.`;
  });
}

function printTopic(
  context: CommandContext,
  topic: TopicDescription,
  options: DescribeOptions,
): void {
  const { terminal } = context;
  const { colors } = terminal;
  const configs = topic.config
    .filter((entry) => entry.source === "topic")
    .map((entry) => `${entry.key}=${entry.value}`);
  const cell = (name: string, value: string): string => `${colors.bold(`${name}:`)} ${value}`;
  const head = [
    cell("Topic", topic.name),
    cell("PartitionCount", String(topic.partitions.length)),
    cell("ReplicationFactor", String(topic.replicationFactor)),
  ];
  const details = [
    cell("TopicId", topic.topicId),
    cell("Configs", configs.length === 0 ? "-" : escapeControls(configs.join(", "))),
  ];
  const durability = flushPolicy(topic);
  terminal.out(head.join("  "));
  terminal.out(`  ${details.join("  ")}`);
  if (durability !== undefined) {
    terminal.out(`  ${cell("Durability", durability)}`);
  }
  if (topic.role !== undefined) {
    terminal.out(`  ${cell("Role", roleText(topic.role))}`);
  }
  if (topic.backup !== undefined) {
    const { sizeBytes, timeMs } = topic.backup;
    const age = formatMs(Math.max(0, Date.now() - timeMs));
    terminal.out(`  ${cell("Backup", `${formatBytes(sizeBytes)} in object storage, ${age} old`)}`);
    if (configs.includes("remote.storage.enable=true")) {
      const localBytes = topic.partitions.reduce((sum, it) => sum + Math.max(0, it.sizeBytes), 0);
      const sizes = `${formatBytes(localBytes)} local, ${formatBytes(sizeBytes)} remote`;
      terminal.out(`  ${cell("Tiered", sizes)}`);
    }
  }
  printTable(terminal, topic.partitions, partitionColumns(context, topic.partitions), {
    indent: 2,
  });
  for (const line of pendingEvictions(topic)) {
    terminal.out(`  ${line}`);
  }
  for (const { hold, partition } of topic.partitions) {
    if (hold) {
      terminal.out(`  Partition ${partition}: ${escapeControls(holdText(hold, formatBytes))}.`);
    }
  }
  for (const line of waitingReaders(topic)) {
    terminal.out(`  ${colors.yellow(line)}`);
  }
  if (options.allConfigs === true) {
    terminal.out("");
    printTable(terminal, topic.config, configColumns, { indent: 2 });
  }
}

async function describeTopics(
  context: CommandContext,
  names: readonly string[],
  options: DescribeOptions,
): Promise<void> {
  const { terminal, signal } = context;
  await withAdmin(context, options, async (admin, client) => {
    const wanted = names.length === 0 ? undefined : names;
    const results = await admin.describeTopics(wanted, { signal });
    const topics = results.filter((item) => item.ok);
    if (options.json) {
      terminal.out(jsonText(topics.map(({ ok: _ok, ...topic }) => topic)));
    } else if (results.length === 0) {
      terminal.note("There are no topics yet. `millrace topics create NAME` creates one.");
    }
    for (const [index, topic] of options.json ? [] : topics.entries()) {
      if (index > 0) {
        terminal.out("");
      }
      printTopic(context, topic, options);
    }
    await throwFirstFailure(context, client, results);
  });
}

export const topicsDescribeCommand: Definition = (command) =>
  command
    .argument("[name...]", "names of the topics (default: all)")
    .option("--all-configs", "every configuration key, defaults too")
    .clientOptions()
    .examples([
      "millrace topics describe orders",
      "millrace topics describe orders --all-configs --json",
    ])
    .runs(describeTopics);
